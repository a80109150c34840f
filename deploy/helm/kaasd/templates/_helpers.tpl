{{/* 50 characters leave space for suffixes and the StatefulSet's revision label. */}}
{{- define "kaasd.name" -}}
{{- $derived := contains "kaasd" .Release.Name | ternary .Release.Name (print .Release.Name "-kaasd") -}}
{{- .Values.fullnameOverride | default $derived | trunc 50 | trimSuffix "-" -}}
{{- end }}

{{/* The name label becomes the Prometheus job, which the alert rules expect to be kaasd. */}}
{{- define "kaasd.selector" -}}
app.kubernetes.io/name: kaasd
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "kaasd.syncSelector" -}}
app.kubernetes.io/name: kaasd-sync
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes a list: the root context, a name suffix and any maps of further labels. */}}
{{- define "kaasd.metadata" -}}
{{- $root := first . -}}
name: {{ include "kaasd.name" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "kaasd.selector" $root | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
  helm.sh/chart: {{ $root.Chart.Name }}-{{ $root.Chart.Version | replace "+" "_" }}
  {{- range slice . 2 | compact }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The fields that all pods have. Takes the values that apply to the pod. */}}
{{- define "kaasd.podSpec" -}}
enableServiceLinks: false
securityContext:
  {{- toYaml .podSecurityContext | nindent 2 }}
{{- range $field, $value := pick . "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" "topologySpreadConstraints" }}
{{- if $value }}
{{ dict $field $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* The values for a pod other than a broker's. Takes a list: the root context, and the values that replace the brokers'.
Rules that keep brokers apart would make such a pod take a broker's node, so it inherits only nodeAffinity. */}}
{{- define "kaasd.otherPodValues" -}}
{{- $values := (first .).Values -}}
{{- $pod := pick $values "podSecurityContext" "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "podLabels" -}}
{{- $_ := pick ($values.affinity | default dict) "nodeAffinity" | set $pod "affinity" -}}
{{- range $key, $value := pick (last .) "nodeSelector" "tolerations" "affinity" "priorityClassName" "podLabels" -}}
  {{- $_ := set $pod $key $value -}}
{{- end -}}
{{- toYaml $pod -}}
{{- end }}

{{- define "kaasd.image" -}}
"{{ .repository }}:{{ .tag }}{{ with .digest }}@{{ . }}{{ end }}"
{{- end }}
