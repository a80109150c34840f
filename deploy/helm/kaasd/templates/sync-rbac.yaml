{{- if .Values.sync.enabled }}
{{- $name := include "kaasd.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "kaasd.metadata" (list . "-sync") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "kaasd.metadata" (list . "-sync") | nindent 2 }}
rules:
  - apiGroups: [{{ .Values.sync.apiGroup }}]
    resources: [kafkausers]
    verbs: [list, watch]
  - apiGroups: [{{ .Values.sync.apiGroup }}]
    resources: [kafkausers/status]
    verbs: [patch]
  # The names of password Secrets are not known in advance.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [list, watch, create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}-credentials]
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "kaasd.metadata" (list . "-sync") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-sync}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-sync, namespace: {{ quote .Release.Namespace }}}
{{- end }}
