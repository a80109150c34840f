{{- if .Values.sync.enabled }}
{{- $name := include "kaasd.name" . }}
{{- $sync := .Values.sync }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "kaasd.metadata" (list . "-sync") | nindent 2 }}
spec:
  # The Secret has one writer.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "kaasd.syncSelector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "kaasd.syncSelector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kaasd.podSpec" . | nindent 6 }}
      serviceAccountName: {{ $name }}-sync
      containers:
        - name: kaasd-sync
          image: "{{ $sync.image.repository }}:{{ $sync.image.tag }}"
          imagePullPolicy: {{ $sync.image.pullPolicy }}
          args:
            - --namespace={{ .Release.Namespace }}
            - --api-group={{ $sync.apiGroup }}
            - --api-version={{ $sync.apiVersion }}
            - {{ print "--selector=" $sync.selector | quote }}
            - --secret={{ $name }}-credentials
            - --secret-prefix={{ $sync.secretPrefix }}
            - --http-listen=:9404
          ports:
            - {name: http, containerPort: 9404}
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            timeoutSeconds: 5
          resources:
            {{- toYaml $sync.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
{{- end }}
