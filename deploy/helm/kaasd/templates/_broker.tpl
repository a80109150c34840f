{{/* Volume sources by name. Each is mounted as the directory /etc/kaasd/NAME, because a
kubelet never updates a file that is mounted alone. */}}
{{- define "kaasd.volumes" -}}
{{- $name := include "kaasd.name" . -}}
{{- $credentials := .Values.sync.enabled | ternary (print $name "-credentials") .Values.credentials.existingSecret -}}
{{- $http := .Values.http.existingSecret | default (include "kaasd.generatedHTTPSecret" .) -}}
{{- $secrets := dict "credentials" $credentials "tls" .Values.tls.existingSecret "client-ca" .Values.tls.clientCASecret "http" $http -}}
{{- if include "kaasd.clustered" . -}}
  {{- $secrets = include "kaasd.clusterSecrets" . | fromYaml | merge $secrets -}}
{{- end -}}
config:
  configMap: {name: {{ $name }}}
{{- range $volume, $secret := $secrets }}
{{- if $secret }}
{{ $volume }}:
  secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
{{- end }}
{{- end }}
{{- with .Values.credentials.volume }}
credentials: {{ toJson . }}
{{- end }}
{{- if .Values.tenants }}
tenants:
  configMap: {name: {{ $name }}-tenants}
{{- end }}
{{- if or .Values.policy.content .Values.policy.existingConfigMap }}
policy:
  configMap: {name: {{ .Values.policy.existingConfigMap | default (print $name "-policy") | quote }}}
{{- end }}
{{- end }}

{{/* The name of the Secret with the HTTP port's generated login. Empty if the values bring their own web config. */}}
{{- define "kaasd.generatedHTTPSecret" -}}
{{- $own := or .Values.http.existingSecret (hasKey .Values.config "http.config.file") -}}
{{- range .Values.env }}{{ if eq .name "KAASD_HTTP_CONFIG_FILE" }}{{ $own = true }}{{ end }}{{ end -}}
{{- if not $own }}{{ include "kaasd.name" . }}-http{{ end -}}
{{- end }}

{{/* Not empty if a listener's protocol is SSL. ssl.client.auth does not apply to SASL_SSL. */}}
{{- define "kaasd.hasSSLListener" -}}
{{- range .Values.listeners }}{{ if eq .protocol "SSL" }}true{{ end }}{{ end -}}
{{- end }}

{{/* The settings that the chart derives from its values. They become flags. */}}
{{- define "kaasd.settings" -}}
{{- $volumes := include "kaasd.volumes" . | fromYaml -}}
{{- $bound := list }}{{ $advertised := list }}{{ $protocols := list -}}
{{- range $name, $listener := .Values.listeners -}}
  {{- $service := printf "%s:%v" (include "kaasd.serviceHost" (list $ $name)) .port -}}
  {{- if include "kaasd.clustered" $ -}}
    {{- $service = printf "%s:%v" (include "kaasd.brokerHost" $) .port -}}
  {{- end -}}
  {{- $bound = printf "%s://:%v" (upper $name) .port | append $bound -}}
  {{- $advertised = printf "%s://%s" (upper $name) (.advertised | default $service) | append $advertised -}}
  {{- $protocols = printf "%s:%s" (upper $name) .protocol | append $protocols -}}
{{- end -}}
listeners: {{ join "," $bound }}
advertised.listeners: {{ join "," $advertised }}
listener.security.protocol.map: {{ join "," $protocols }}
http.listen: ":9404"
data.dir: /var/lib/kaasd/data
{{- if include "kaasd.clustered" . }}
{{ include "kaasd.clusterSettings" . }}
{{- end }}
{{- if $volumes.credentials }}
credentials.file: /etc/kaasd/credentials/{{ .Values.credentials.path }}
{{- end }}
{{- if and .Values.sync.enabled .Values.tls.clientCASecret (not (hasKey .Values.config "credentials.required.for")) }}
credentials.required.for: certificate
{{- end }}
{{- if $volumes.tls }}
tls.cert.file: /etc/kaasd/tls/tls.crt
tls.key.file: /etc/kaasd/tls/tls.key
{{- end }}
{{- if .Values.tls.clientCASecret }}
tls.client.ca.file: /etc/kaasd/client-ca/ca.crt
{{- if and (include "kaasd.hasSSLListener" .) (not (hasKey .Values.config "ssl.client.auth")) }}
ssl.client.auth: required
{{- end }}
{{- end }}
{{- if $volumes.tenants }}
tenants.file: /etc/kaasd/tenants/tenants.yaml
{{- end }}
{{- if $volumes.policy }}
quota.policy.file: /etc/kaasd/policy/policy.yaml
{{- end }}
{{- if $volumes.http }}
http.config.file: /etc/kaasd/http/web.yml
{{- end }}
{{- end }}

{{/* Rejects values that contradict each other. */}}
{{- define "kaasd.validate" -}}
{{- $values := .Values -}}
{{- include "kaasd.validateServices" . -}}
{{- if include "kaasd.clustered" . -}}
  {{- include "kaasd.validateCluster" . -}}
{{- else if or (include "kaasd.bundledEtcd" .) (($values.cluster).job).command ($values.cluster).stopped -}}
  {{- fail "cluster.etcd.bundled, cluster.job and cluster.stopped require cluster.enabled=true" -}}
{{- else if or (($values.cluster).etcd).endpoints (($values.cluster).s3).bucket (hasKey $values.config "cluster.etcd.endpoints") -}}
  {{- fail "etcd endpoints and a bucket require cluster.enabled=true" -}}
{{- end -}}
{{- if gt (list $values.sync.enabled $values.credentials.existingSecret $values.credentials.volume | compact | len) 1 -}}
  {{- fail "set only one of sync.enabled (true by default), credentials.existingSecret and credentials.volume" -}}
{{- end -}}
{{- if and $values.sync.enabled (ne $values.credentials.path "credentials.json") -}}
  {{- fail "credentials.path requires sync.enabled=false" -}}
{{- end -}}
{{- if and $values.policy.content $values.policy.existingConfigMap -}}
  {{- fail "set only one of policy.content and policy.existingConfigMap" -}}
{{- end -}}
{{- if and (eq $values.http.scheme "HTTPS") (not $values.http.existingSecret) (not (hasKey $values.config "http.config.file")) -}}
  {{- fail "http.scheme=HTTPS requires http.existingSecret with a web.yml that enables TLS" -}}
{{- end -}}
{{- if and $values.tenants (not (include "kaasd.hasAuthorizer" .)) -}}
  {{- fail "tenants need an authorizer (add \"authorizer.class.name: acl\" and \"super.users: User:admin\" to config; users outside a tenant then need ACLs)" -}}
{{- else if and $values.tenants (get $values.config "allow.everyone.if.no.acl.found" | toString | lower | eq "true") -}}
  {{- fail "tenants cannot be combined with allow.everyone.if.no.acl.found (remove it from config)" -}}
{{- end -}}
{{- with $values.networkPolicy -}}
  {{- if and (not .enabled) (or .kafkaFrom .httpFrom) -}}
    {{- fail "networkPolicy.kafkaFrom and httpFrom require networkPolicy.enabled=true" -}}
  {{- else if and .enabled $values.serviceMonitor.enabled (not .httpFrom) -}}
    {{- fail "networkPolicy would block the scrapes of serviceMonitor (add Prometheus to networkPolicy.httpFrom)" -}}
  {{- end -}}
{{- end -}}
{{- $encrypted := false -}}
{{- $usesClientCA := include "kaasd.hasSSLListener" . -}}
{{- range $name, $listener := $values.listeners -}}
  {{- if or (has $name (list "http" "controller")) (eq (int .port) 9404) -}}
    {{- printf "listeners.%s: the names http and controller and port 9404 are reserved" $name | fail -}}
  {{- end -}}
  {{- $encrypted = or $encrypted (hasSuffix "SSL" .protocol) -}}
  {{- $usesClientCA = or $usesClientCA (hasKey $values.config (printf "listener.name.%s.ssl.client.auth" $name)) -}}
{{- end -}}
{{- if and $encrypted (not $values.tls.existingSecret) -}}
  {{- fail "SSL and SASL_SSL listeners require tls.existingSecret" -}}
{{- else if and (not $encrypted) (or $values.tls.existingSecret $values.tls.clientCASecret) -}}
  {{- fail "tls is set, but no listener uses it (set listeners.client.protocol=SASL_SSL)" -}}
{{- else if and $values.tls.clientCASecret (not $usesClientCA) -}}
  {{- fail "tls.clientCASecret is set, but no listener asks for a certificate (add an SSL listener, or listener.name.NAME.ssl.client.auth to config)" -}}
{{- end -}}
{{- range include "kaasd.settings" . | fromYaml | keys -}}
  {{- if hasKey $values.config . -}}
    {{- printf "remove %s from config: the chart derives it from other values" . | fail -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Not empty if the broker has an authorizer. A variable overrides the config file. */}}
{{- define "kaasd.hasAuthorizer" -}}
{{- $name := get .Values.config "authorizer.class.name" -}}
{{- range .Values.env -}}
  {{- if regexMatch "^(KAASD|KAFKA|KAFKA_CFG)_AUTHORIZER_CLASS_NAME$" .name }}{{ $name = or .value .valueFrom }}{{ end -}}
{{- end -}}
{{- if $name }}true{{ end -}}
{{- end }}

{{/* A probe from the values, which starts later by cluster.join.delay. A TCP probe would otherwise report
a waiting broker as ready, and a rollout would stop the next one. Takes a list: the root context and the probe. */}}
{{- define "kaasd.customProbe" -}}
{{- $probe := last . | deepCopy -}}
{{- with get (first .).Values.config "cluster.join.delay" -}}
  {{- /* Helm can parse a duration only by adding it to a date. */ -}}
  {{- $seconds := toDate "2006Z07" "1970Z" | mustDateModify (toString . | nospace) | unixEpoch -}}
  {{- $_ := add $seconds $probe.initialDelaySeconds | set $probe "initialDelaySeconds" -}}
{{- end -}}
{{- toYaml $probe -}}
{{- end }}
