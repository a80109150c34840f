{{/* A listener's own Service. Takes a list: the root context, the listener's name, and a
broker's index or "" for all brokers. A Service that leads to one broker uses the advertised port. */}}
{{- define "kaasd.listenerService" -}}
{{- $root := first . }}{{ $name := index . 1 }}{{ $index := index . 2 -}}
{{- $listener := get $root.Values.listeners $name }}{{ $service := $listener.service -}}
{{- $suffix := print "-" $name -}}
{{- if $index }}{{ $suffix = print $suffix "-" $index }}{{ end -}}
{{- if gt (print (include "kaasd.name" $root) $suffix | len) 63 -}}
  {{- printf "listeners.%s: the name of its Service exceeds 63 characters (shorten it or set fullnameOverride)" $name | fail -}}
{{- end -}}
{{- $port := $listener.port }}{{ $nodePort := $index | empty | ternary $listener.nodePort "" -}}
{{- $oneBroker := or $index (not (include "kaasd.clustered" $root)) -}}
{{- if and $oneBroker (ne $service.type "ClusterIP") -}}
  {{- $advertised := $listener.advertised | replace "$(POD_INDEX)" $index | splitList ":" | last | atoi -}}
  {{- if gt $advertised 65535 -}}
    {{- printf "listeners.%s.advertised gives the port %d, which is above 65535" $name $advertised | fail -}}
  {{- else if eq $service.type "NodePort" -}}
    {{- $nodePort = $nodePort | default $advertised -}}
  {{- else -}}
    {{- $port = $advertised -}}
  {{- end -}}
{{- end -}}
{{- $annotations := dict -}}
{{- range $key, $value := $service.annotations -}}
  {{- if or $index (not (contains "$(POD_INDEX)" $value)) }}{{ $_ := replace "$(POD_INDEX)" $index $value | set $annotations $key }}{{ end -}}
{{- end -}}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "kaasd.metadata" (list $root $suffix) | nindent 2 }}
  annotations: {{ toJson $annotations }}
spec:
  {{- omit $service "annotations" | toYaml | nindent 2 }}
  selector:
    {{- include "kaasd.selector" $root | nindent 4 }}
    {{- if $index }}
    statefulset.kubernetes.io/pod-name: {{ include "kaasd.name" $root }}-{{ $index }}
  # A stopping broker is not ready, but still leads partitions.
  publishNotReadyAddresses: true
    {{- end }}
  ports:
    - name: {{ quote $name }}
      port: {{ $port }}
      targetPort: {{ $listener.port }}
      {{- with $nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}

{{/* The host name of a listener's Service. Takes a list: the root context and the listener's name. */}}
{{- define "kaasd.serviceHost" -}}
{{- $root := first . }}{{ $name := last . -}}
{{ include "kaasd.name" $root }}{{ if (get $root.Values.listeners $name).service }}-{{ $name }}{{ end }}.{{ $root.Release.Namespace }}.svc
{{- end }}

{{/* The host name that a cluster's broker advertises by default: that of its own Service, or of its pod.
A Service keeps its address. A pod's changes with each restart, and DNS caches the old one for 30 s and a JVM for
another 30. */}}
{{- define "kaasd.brokerHost" -}}
{{- $name := include "kaasd.name" . -}}
{{ $name }}-$(POD_INDEX){{ if not .Values.cluster.fixedAddresses }}.{{ $name }}-headless{{ end }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The ports, by name, of a cluster's listeners that advertise kaasd.brokerHost. */}}
{{- define "kaasd.brokerPorts" -}}
{{- if include "kaasd.clustered" . -}}
{{- range $name, $listener := .Values.listeners }}
{{- if not .advertised }}
{{ quote $name }}: {{ .port }}
{{- end }}
{{- end }}
{{- end -}}
{{- end }}

{{/* Rejects Services through which clients could not reach the brokers. */}}
{{- define "kaasd.validateServices" -}}
{{- $clustered := include "kaasd.clustered" . }}{{ $shared := false }}{{ $routed := false -}}
{{- range $name, $listener := .Values.listeners -}}
  {{- if not .service -}}
    {{- $shared = true }}{{ $routed = or $routed .advertised -}}
  {{- else if eq $name "headless" -}}
    {{- fail "listeners.headless: a listener with this name cannot have its own Service" -}}
  {{- else if and (ne .service.type "ClusterIP") (not .advertised) -}}
    {{- printf "listeners.%s.service.type=%s requires listeners.%[1]s.advertised, the address that outside clients use" $name .service.type | fail -}}
  {{- else if and $clustered (eq .service.type "NodePort") (not (hasSuffix "$(POD_INDEX)" .advertised)) -}}
    {{- printf "listeners.%s.advertised must end with $(POD_INDEX), because each broker needs its own node port" $name | fail -}}
  {{- end -}}
{{- end -}}
{{- if and $clustered $shared (not $routed) (ne .Values.service.type "ClusterIP") -}}
  {{- fail "service.type gives a cluster one address, but outside clients need one for each broker (set listeners.NAME.service.type and advertised instead)" -}}
{{- end -}}
{{- end }}
