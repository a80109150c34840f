{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "kaasd.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "kaasd.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range .Values.listeners }}
        - port: {{ .port }}
        {{- end }}
      {{- with .Values.networkPolicy.kafkaFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        # Commands in a broker's pod connect to the advertised addresses.
        - podSelector:
            matchLabels:
              {{- include "kaasd.selector" $ | nindent 14 }}
      {{- end }}
    {{- /* A rule with an empty "from" would allow every source. */}}
    {{- with .Values.networkPolicy.httpFrom }}
    - ports: [{port: 9404}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- if include "kaasd.clustered" . }}
    - ports: [{port: 9095}]
      from:
        - podSelector:
            matchLabels:
              {{- include "kaasd.selector" . | nindent 14 }}
    {{- end }}
{{- end }}
