apiVersion: v1
kind: Service
metadata:
  {{- include "kaasd.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "kaasd.selector" . | nindent 4 }}
  ports:
    {{- range $name, $listener := .Values.listeners }}
    - name: {{ quote $name }}
      port: {{ .port }}
      {{- with .nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
---
# Only this Service has the HTTP port, so that a load balancer does not expose it.
apiVersion: v1
kind: Service
metadata:
  {{- include "kaasd.metadata" (list . "-headless") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "kaasd.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 9404}
