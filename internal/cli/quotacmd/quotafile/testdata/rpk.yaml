quotas:
    - entity:
        - name: billing
          type: client-id
      values:
        - key: producer_byte_rate
          values: "5000"
---
quotas:
    - entity:
        - name: 007
          type: user
        - name: <default>
          type: client-id
      values:
        - key: consumer_byte_rate
          values: 1e+07
---
