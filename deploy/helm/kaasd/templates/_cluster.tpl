{{/* Not empty in cluster mode. After "helm upgrade --reuse-values", cluster may be missing. */}}
{{- define "kaasd.clustered" -}}
{{- if (.Values.cluster).enabled }}true{{ end -}}
{{- end }}

{{/* Not empty if the values of a cluster let no broker run. */}}
{{- define "kaasd.stopped" -}}
{{- if or .Values.cluster.stopped (eq (int .Values.cluster.replicas) 0) }}true{{ end -}}
{{- end }}

{{/* Secret names by volume name. */}}
{{- define "kaasd.clusterSecrets" -}}
{{- $etcd := include "kaasd.etcd" . | fromYaml -}}
etcd-ca: {{ quote $etcd.caSecret }}
etcd-client: {{ quote $etcd.clientSecret }}
etcd-password: {{ $etcd.passwordSecret | default "" | quote }}
s3: {{ quote .Values.cluster.s3.existingSecret }}
s3-ca: {{ quote .Values.cluster.s3.caSecret }}
{{- end }}

{{/* Brokers call each other by IP address, because DNS caches outlast a restart. The
brackets suit both IPv4 and IPv6. */}}
{{- define "kaasd.clusterSettings" -}}
{{- $etcd := include "kaasd.etcd" . | fromYaml }}{{ $s3 := .Values.cluster.s3 -}}
node.id: $(POD_INDEX)
cluster.listen: ":9095"
cluster.advertise: "[$(POD_IP)]:9095"
cluster.etcd.endpoints: {{ join "," $etcd.endpoints | quote }}
{{- if $etcd.caSecret }}
cluster.etcd.ca.file: /etc/kaasd/etcd-ca/ca.crt
{{- end }}
{{- if $etcd.clientSecret }}
cluster.etcd.cert.file: /etc/kaasd/etcd-client/tls.crt
cluster.etcd.key.file: /etc/kaasd/etcd-client/tls.key
{{- end }}
{{- if $etcd.user }}
cluster.etcd.user: {{ quote $etcd.user }}
cluster.etcd.password.file: /etc/kaasd/etcd-password/{{ $etcd.passwordKey | default "password" }}
{{- end }}
cluster.s3.endpoint: {{ quote $s3.endpoint }}
cluster.s3.bucket: {{ quote $s3.bucket }}
{{- range $key, $value := dict "region" $s3.region "addressing" $s3.addressing "encryption" $s3.encryption "kms.key.id" $s3.kmsKeyId }}
{{- if $value }}
cluster.s3.{{ $key }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- if $s3.caSecret }}
cluster.s3.ca.file: /etc/kaasd/s3-ca/ca.crt
{{- end }}
{{- if $s3.existingSecret }}
cluster.s3.credentials.file: /etc/kaasd/s3/credentials
{{- else }}
cluster.s3.auth: role
{{- end }}
{{- end }}

{{- define "kaasd.clusterPodSpec" -}}
{{- if not .Values.topologySpreadConstraints -}}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "kaasd.selector" . | nindent 8 }}
{{- end }}
{{- with .Values.cluster.s3.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "kaasd.validateCluster" -}}
{{- $s3 := .Values.cluster.s3 -}}
{{- if not (and (or .Values.cluster.etcd.endpoints .Values.cluster.etcd.bundled) $s3.endpoint $s3.bucket) -}}
  {{- fail "cluster.enabled requires cluster.etcd.endpoints or cluster.etcd.bundled, cluster.s3.endpoint and cluster.s3.bucket" -}}
{{- end -}}
{{- include "kaasd.validateEtcd" . -}}
{{- with .Values.cluster.job -}}
  {{- if and .command (not (include "kaasd.stopped" $)) -}}
    {{- fail "cluster.job.command requires cluster.stopped=true (empty it to start the brokers)" -}}
  {{- else if and (eq (toString .command) "import") (not .claim) -}}
    {{- fail "cluster.job.command=import requires cluster.job.claim, the single node's PersistentVolumeClaim" -}}
  {{- else if and (eq (toString .command) "import") (not (get ($.Values.config | default dict) "quota.scope")) -}}
    {{- fail "an import requires quota.scope in config: with cluster, a quota of 1 MiB/s stays 1 MiB/s in all; with broker, three brokers allow 3 MiB/s" -}}
  {{- end -}}
{{- end -}}
{{- $annotated := (.Values.serviceAccount).annotations -}}
{{- if and $annotated $s3.serviceAccountName -}}
  {{- fail "set only one of serviceAccount.annotations and cluster.s3.serviceAccountName" -}}
{{- else if and (not $annotated) (eq (empty $s3.existingSecret) (empty $s3.serviceAccountName)) -}}
  {{- fail "set exactly one of cluster.s3.existingSecret and cluster.s3.serviceAccountName, or give serviceAccount.annotations a role" -}}
{{- end -}}
{{- if ne (empty .Values.cluster.etcd.user) (empty .Values.cluster.etcd.passwordSecret) -}}
  {{- fail "set both or neither of cluster.etcd.user and cluster.etcd.passwordSecret" -}}
{{- end -}}
{{- range $name, $listener := .Values.listeners -}}
  {{- if eq (int .port) 9095 -}}
    {{- printf "listeners.%s: port 9095 is reserved in cluster mode" $name | fail -}}
  {{- else if and .advertised (not (contains "$(POD_INDEX)" .advertised)) -}}
    {{- printf "listeners.%s.advertised must contain $(POD_INDEX), because each broker needs its own address" $name | fail -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* The broker's resources. A cache in an emptyDir requests its space, unless the values mention ephemeral-storage. */}}
{{- define "kaasd.resources" -}}
{{- $resources := .Values.resources | default dict | deepCopy -}}
{{- if and (include "kaasd.clustered" .) (not .Values.cluster.cacheVolume) (not (contains "ephemeral-storage" (toJson $resources))) -}}
  {{- $size := get .Values.config "cluster.cache.bytes" | default "10GiB" -}}
  {{- if not (kindIs "string" $size) }}{{ $size = int64 $size | toString }}{{ end -}}
  {{- $size = nospace $size | upper | trimSuffix "B" | replace "I" "i" | replace "K" "k" | replace "ki" "Ki" -}}
  {{- $resources = merge $resources (dict "requests" (dict "ephemeral-storage" $size)) -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}
