{{- /* The CA's key is dropped, so these two certificates are the only ones that etcd ever accepts.
Without a cluster to look them up in, each rendering makes new ones. "immutable" then fails the
second apply, which would otherwise lock the running pods out. */}}
{{- if and (include "kaasd.bundledEtcd" .) (not .Values.cluster.etcd.memberSecret) }}
{{- $name := print (include "kaasd.name" .) "-etcd" }}
{{- $data := dict }}
{{- range list "member" "client" }}
  {{- with lookup "v1" "Secret" $.Release.Namespace (print $name "-" .) }}{{ $_ := set $data .metadata.name .data }}{{ end }}
{{- end }}
{{- /* A renewal stops the brokers first, and must get past that step to delete the remaining Secret. */}}
{{- $onlyStops := and .Values.cluster.stopped (not (.Values.cluster.job).command) }}
{{- if and (eq (len $data) 1) (not $onlyStops) }}
  {{- printf "only one of the Secrets %s-member and %[1]s-client exists (restore the other, or renew both with the chart's scripts/renew-etcd-certificates.sh)" $name | fail }}
{{- else if not $data }}
  {{- $days := 3653 }}
  {{- $ca := genCAWithKey (print $name "-ca") $days (genPrivateKey "ecdsa") }}
  {{- range $role, $hosts := dict "member" (include "kaasd.etcdDomain" . | print "*." | list) "client" list }}
    {{- $pair := genSignedCertWithKey (print $name "-" $role) nil $hosts $days $ca (genPrivateKey "ecdsa") }}
    {{- $_ := dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) | set $data (print $name "-" $role) }}
  {{- end }}
{{- end }}
{{- range list "member" "client" }}
{{- if hasKey $data (print $name "-" .) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "kaasd.metadata" (list $ (print "-etcd-" .)) | nindent 2 }}
type: kubernetes.io/tls
immutable: true
data:
  {{- get $data (print $name "-" .) | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
