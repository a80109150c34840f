{{- if include "kaasd.clustered" . }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kaasd.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "kaasd.selector" . | nindent 6 }}
{{- end }}
