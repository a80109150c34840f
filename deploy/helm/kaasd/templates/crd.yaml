{{- /* The CRD is a template because its group is a value. One that another release or
Strimzi installed is left alone. */}}
{{- if and .Values.sync.enabled .Values.sync.installCRD }}
{{- $name := print "kafkausers." .Values.sync.apiGroup }}
{{- $release := print .Release.Namespace "/" .Release.Name }}
{{- $existing := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $name }}
{{- if or (not $existing) (eq $release (dig "metadata" "annotations" "kaasd.io/release" "" $existing)) }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ $name }}
  annotations:
    kaasd.io/release: {{ $release }}
    # Deleting the CRD would delete every user.
    helm.sh/resource-policy: keep
spec:
  group: {{ .Values.sync.apiGroup }}
  scope: Namespaced
  names: {kind: KafkaUser, plural: kafkausers, singular: kafkauser}
  versions:
    - name: {{ .Values.sync.apiVersion }}
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Authentication, type: string, jsonPath: .spec.authentication.type}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Warning, type: string, jsonPath: '.status.conditions[?(@.type=="Warning")].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          {{- .Files.Get "files/kafkauser-schema.yaml" | nindent 10 }}
{{- end }}
{{- end }}
