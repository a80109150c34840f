apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kaasd.metadata" (list . "") | nindent 2 }}
data:
  kaasd.yaml: |
    {{- toYaml .Values.config | nindent 4 }}
{{- with .Values.policy.content }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kaasd.metadata" (list $ "-policy") | nindent 2 }}
data:
  policy.yaml: |
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- with .Values.tenants }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kaasd.metadata" (list $ "-tenants") | nindent 2 }}
data:
  tenants.yaml: |
    version: 2
    tenants:
      {{- toYaml . | nindent 6 }}
{{- end }}
