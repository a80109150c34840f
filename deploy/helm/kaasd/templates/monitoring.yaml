{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "kaasd.metadata" (list . "" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "kaasd.selector" . | nindent 6 }}
  endpoints:
    {{- $endpoint := dict "port" "http" "scheme" (lower .Values.http.scheme) }}
    {{- with include "kaasd.generatedHTTPSecret" . }}
    {{- $_ := dict "username" (dict "name" . "key" "username") "password" (dict "name" . "key" "http-password") | set $endpoint "basicAuth" }}
    {{- end }}
    {{- merge $endpoint .Values.serviceMonitor.endpoint | list | toYaml | nindent 4 }}
{{- end }}
{{- if and .Values.serviceMonitor.enabled .Values.sync.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "kaasd.metadata" (list . "-sync" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "kaasd.syncSelector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "kaasd.metadata" (list . "" .Values.prometheusRule.labels) | nindent 2 }}
spec:
  {{- $rules := .Files.Get "files/rules.yaml" }}
  {{- if .Values.serviceMonitor.enabled }}
  {{- /* Another release's targets must not hide that this one has none. */}}
  {{- $own := printf `absent(up{job="kaasd", namespace=%q, service="%s-headless"})` .Release.Namespace (include "kaasd.name" .) }}
  {{- $rules = replace `absent(up{job="kaasd"})` $own $rules }}
  {{- end }}
  {{- $rules | nindent 2 }}
{{- end }}
{{- if .Values.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kaasd.metadata" (list . "-dashboard" .Values.dashboard.labels) | nindent 2 }}
data:
  kaasd.json: {{ .Files.Get "files/dashboard.json" | toJson }}
  {{- if include "kaasd.clustered" . }}
  kaasd-cluster.json: {{ .Files.Get "files/cluster-dashboard.json" | toJson }}
  {{- end }}
{{- end }}
