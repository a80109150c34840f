{{- /* Runs "kaasd cluster recover" or "kaasd cluster import" with the brokers' settings, Secrets and identity. */}}
{{- with ((.Values.cluster).job).command }}
{{- $volumes := include "kaasd.volumes" $ | fromYaml }}
{{- $values := $.Values }}
{{- $pod := include "kaasd.otherPodValues" (list $ dict) | fromYaml -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kaasd.metadata" (list $ (print "-" .)) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- merge (include "kaasd.jobSelector" $ | fromYaml) $pod.podLabels | toYaml | nindent 8 }}
      {{- with $values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kaasd.podSpec" $pod | nindent 6 }}
      {{- if ($values.serviceAccount).annotations }}
      serviceAccountName: {{ include "kaasd.name" $ }}
      {{- else if $values.cluster.s3.serviceAccountName }}
      serviceAccountName: {{ quote $values.cluster.s3.serviceAccountName }}
      {{- end }}
      automountServiceAccountToken: false
      restartPolicy: Never
      {{- if include "kaasd.bundledEtcd" $ }}
      initContainers:
        - {{ include "kaasd.etcdWait" $ | indent 10 | trim }}
      {{- end }}
      containers:
        - name: kaasd
          image: {{ include "kaasd.image" $values.image }}
          imagePullPolicy: {{ $values.image.pullPolicy }}
          args:
            - cluster
            - {{ . }}
            - --config=/etc/kaasd/config/kaasd.yaml
            {{- range $key, $value := include "kaasd.settings" $ | fromYaml }}
            - {{ printf "--%s=%s" (replace "." "-" $key) $value | quote }}
            {{- end }}
          env:
            - {name: POD_INDEX, value: "0"}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- with $values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          resources:
            {{- toYaml $values.resources | nindent 12 }}
          securityContext:
            {{- toYaml $values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kaasd}
            {{- range $name, $source := $volumes }}
            - {name: {{ $name }}, mountPath: /etc/kaasd/{{ $name }}, readOnly: true}
            {{- end }}
            {{- with $values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if eq . "import" }}
        - {name: data, persistentVolumeClaim: {claimName: {{ quote $values.cluster.job.claim }}}}
        {{- else }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- range $name, $source := $volumes }}
        - name: {{ $name }}
          {{- toYaml $source | nindent 10 }}
        {{- end }}
        {{- with $values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
