{{- /* The login of the HTTP port. An upgrade keeps it. Without a cluster to look it up in, each rendering makes
a new one, which the brokers and Prometheus load without a restart. */}}
{{- with include "kaasd.generatedHTTPSecret" . }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "kaasd.metadata" (list $ "-http") | nindent 2 }}
data:
  {{- with (lookup "v1" "Secret" $.Release.Namespace .).data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- $password := randAlphaNum 32 }}
  username: {{ b64enc "kaasd" }}
  http-password: {{ b64enc $password }}
  web.yml: {{ printf "basic_auth_users:\n  kaasd: %s\n" (bcrypt $password) | b64enc }}
  {{- end }}
{{- end }}
