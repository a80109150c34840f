{{- /* A member cannot tell a new volume from a lost one, and etcd's image has no shell to decide it. So:

1. At first the members form a cluster.
2. The first hook waits until all three have.
3. The second hook creates a ConfigMap whose list of members names none of them. From then on, one
   without data exits before it votes. It can neither form an empty cluster nor rejoin under its old ID.
4. To admit a replacement, an operator creates the ConfigMap NAME-etcd-join with the real list.

Like the volumes, a hook's ConfigMap outlives the release. Once it exists, no upgrade waits for etcd.

Argo CD runs the hooks after the sync, whereas kubectl apply would create the ConfigMap too early. The first
sync of a recovery waits for the lost etcd, so it never ends by itself, and blocks the next one. */}}
{{- if include "kaasd.bundledEtcd" . }}
{{- include "kaasd.validate" . }}
{{- $name := print (include "kaasd.name" .) "-etcd" }}
{{- if lookup "v1" "ConfigMap" .Release.Namespace (print $name "-formed") }}
{{- $claims := list }}
{{- range until 3 }}
  {{- $claims = printf "data-%s-%d" $name . | lookup "v1" "PersistentVolumeClaim" $.Release.Namespace | append $claims }}
{{- end }}
{{- if and .Release.IsInstall (not (compact $claims)) }}
  {{- printf "an earlier etcd has left the ConfigMap %s-formed, but no volumes (delete it to start an empty etcd)" $name | fail }}
{{- end }}
{{- else }}
{{- $pod := include "kaasd.otherPodValues" (list . dict) | fromYaml -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kaasd.metadata" (list . "-etcd-wait") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "0"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    metadata:
      labels:
        {{- merge (include "kaasd.jobSelector" . | fromYaml) $pod.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kaasd.podSpec" $pod | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: OnFailure
      containers:
        - {{ include "kaasd.etcdWait" . | indent 10 | trim }}
      volumes:
        {{- range $volume, $source := pick (include "kaasd.volumes" . | fromYaml) "etcd-ca" "etcd-client" }}
        - name: {{ $volume }}
          {{- toYaml $source | nindent 10 }}
        {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kaasd.metadata" (list . "-etcd-formed") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
data:
  ETCD_INITIAL_CLUSTER_STATE: existing
  ETCD_INITIAL_CLUSTER: none=https://localhost:2380
{{- end }}
{{- end }}
