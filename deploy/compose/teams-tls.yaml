# Adds a TLS port for other machines to teams.yaml. See "Add TLS to a deployment" in docs/security.md.
services:
  kaasd:
    environment:
      KAASD_LISTENERS: SASL_PLAINTEXT://:9092,SASL_SSL://:9094
      KAASD_ADVERTISED_LISTENERS: SASL_SSL://${BROKER_HOST:?set it to a name in the certificate}:9094
      KAASD_TLS_CERT_FILE: /etc/kaasd/tls/tls.crt
      KAASD_TLS_KEY_FILE: /etc/kaasd/tls/tls.key
    ports:
      - "9094:9094"
    volumes:
      - ./tls:/etc/kaasd/tls:ro
