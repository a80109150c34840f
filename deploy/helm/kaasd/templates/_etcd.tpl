{{/* Not empty if the chart runs its own etcd. */}}
{{- define "kaasd.bundledEtcd" -}}
{{- if ((.Values.cluster).etcd).bundled }}true{{ end -}}
{{- end }}

{{- define "kaasd.etcdSelector" -}}
app.kubernetes.io/name: kaasd-etcd
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels of Jobs that connect to etcd. The brokers' labels would make Services send clients to them. */}}
{{- define "kaasd.jobSelector" -}}
app.kubernetes.io/name: kaasd-job
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The domain of the members' host names. */}}
{{- define "kaasd.etcdDomain" -}}
{{ include "kaasd.name" . }}-etcd.{{ .Release.Namespace }}.svc
{{- end }}

{{/* cluster.etcd, with the endpoints and Secrets of the bundled etcd filled in. */}}
{{- define "kaasd.etcd" -}}
{{- $etcd := deepCopy .Values.cluster.etcd -}}
{{- if $etcd.bundled -}}
  {{- $name := print (include "kaasd.name" .) "-etcd" }}{{ $endpoints := list -}}
  {{- range until 3 -}}
    {{- $endpoints = printf "https://%s-%d.%s:2379" $name . (include "kaasd.etcdDomain" $) | append $endpoints -}}
  {{- end -}}
  {{- $_ := set $etcd "endpoints" $endpoints -}}
  {{- $client := print $name "-client" -}}
  {{- $etcd = merge $etcd (dict "caSecret" $client "clientSecret" $client "memberSecret" (print $name "-member")) -}}
{{- end -}}
{{- toYaml $etcd -}}
{{- end }}

{{/* A container that succeeds once all members are healthy. Its pod needs the volumes etcd-ca and etcd-client. */}}
{{- define "kaasd.etcdWait" -}}
{{- $etcd := include "kaasd.etcd" . | fromYaml -}}
name: wait-for-etcd
image: {{ include "kaasd.image" $etcd.image }}
imagePullPolicy: {{ $etcd.image.pullPolicy }}
command:
  - etcdctl
  - endpoint
  - health
  - --endpoints={{ join "," $etcd.endpoints }}
  - --cacert=/etc/kaasd/etcd-ca/ca.crt
  - --cert=/etc/kaasd/etcd-client/tls.crt
  - --key=/etc/kaasd/etcd-client/tls.key
  - --dial-timeout=10m
  - --command-timeout=10m
resources:
  requests: {cpu: 20m, memory: 64Mi}
  limits: {memory: 128Mi}
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
volumeMounts:
  - {name: etcd-ca, mountPath: /etc/kaasd/etcd-ca, readOnly: true}
  - {name: etcd-client, mountPath: /etc/kaasd/etcd-client, readOnly: true}
{{- end }}

{{- define "kaasd.validateEtcd" -}}
{{- $etcd := .Values.cluster.etcd -}}
{{- $named := list $etcd.caSecret $etcd.clientSecret $etcd.memberSecret | compact | len -}}
{{- if not $etcd.bundled -}}
  {{- if $etcd.memberSecret }}{{ fail "cluster.etcd.memberSecret requires cluster.etcd.bundled=true" }}{{ end -}}
{{- else if $etcd.endpoints -}}
  {{- fail "set only one of cluster.etcd.bundled and cluster.etcd.endpoints (moving a running cluster to the bundled etcd is a recovery, not an upgrade; see docs/kubernetes.md)" -}}
{{- else if or $etcd.user $etcd.passwordSecret -}}
  {{- fail "cluster.etcd.bundled uses certificates (remove cluster.etcd.user and cluster.etcd.passwordSecret)" -}}
{{- else if has $named (list 1 2) -}}
  {{- fail "with cluster.etcd.bundled, set all or none of cluster.etcd.caSecret, clientSecret and memberSecret" -}}
{{- else if not (and $etcd.image $etcd.size) -}}
  {{- fail "cluster.etcd.bundled needs this chart's defaults (replace --reuse-values with --reset-then-reuse-values)" -}}
{{- else if gt (include "kaasd.name" . | len) 47 -}}
  {{- include "kaasd.name" . | printf "with cluster.etcd.bundled, the name %q may have at most 47 characters (shorten the release's name or set fullnameOverride)" | fail -}}
{{- else if (.Values.listeners.etcd).service -}}
  {{- fail "listeners.etcd: with cluster.etcd.bundled, a listener with this name cannot have its own Service" -}}
{{- end -}}
{{- end }}
