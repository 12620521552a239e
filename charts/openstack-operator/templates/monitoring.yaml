{{- /*
Renders the optional objects for the Prometheus Operator and Grafana. The rules and the dashboard are generated from
scripts/monitoring/.
*/ -}}
{{- $values := include "openstack-operator.values" . | fromYaml -}}
{{- $monitoring := $values.monitoring -}}
{{- $labels := merge (dict "app.kubernetes.io/name" "openstack-operator") $monitoring.labels -}}
{{- /* The job name contains the namespace, so that the rules of one release ignore the operators of other releases. */ -}}
{{- $job := print .Release.Namespace "/openstack-operator" -}}
{{- if $monitoring.serviceMonitor }}
---
apiVersion: v1
kind: Service
metadata:
  name: openstack-operator-metrics
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: openstack-operator
  ports:
    - name: metrics
      port: 8080
      targetPort: http
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: openstack-operator
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: openstack-operator
  endpoints:
    - port: metrics
      # Keeps the `namespace` label of the metrics, which is the namespace of a custom resource.
      honorLabels: true
      relabelings:
        - action: replace
          targetLabel: job
          replacement: {{ $job }}
{{- end }}
{{- if $monitoring.rabbitmqServiceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: openstack-operator-rabbitmq
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  {{- if eq $values.scope "Cluster" }}
  namespaceSelector:
    any: true
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: rabbitmq
      app.kubernetes.io/managed-by: openstack-operator
  endpoints:
    - port: prometheus
{{- end }}
{{- if $monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: openstack-operator-monitor
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  {{- if eq $values.scope "Cluster" }}
  namespaceSelector:
    any: true
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: openstackcontrolplane
      app.kubernetes.io/component: monitor
      app.kubernetes.io/managed-by: openstack-operator
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance]
          targetLabel: control_plane
{{- end }}
{{- if $monitoring.prometheusRule }}
{{- if not $monitoring.serviceMonitor }}{{ fail "monitoring.serviceMonitor must be true when monitoring.prometheusRule is true" }}{{ end }}
{{- $file := .Subcharts.config.Files.Get "monitoring/rules.yaml" | replace "openstack-operator/openstack-operator" $job | fromYaml }}
{{- $group := first $file.groups }}
{{- $rules := list }}
{{- $unknown := $monitoring.disabledAlerts }}
{{- range $rule := $group.rules }}
{{- $unknown = without $unknown $rule.alert }}
{{- with $monitoring.runbookUrl }}{{ $_ := set $rule.annotations "runbook_url" (print . "#" (lower $rule.alert)) }}{{ end }}
{{- if not (has $rule.alert $monitoring.disabledAlerts) }}{{ $rules = append $rules $rule }}{{ end }}
{{- end }}
{{- with $unknown }}{{ fail (print "monitoring.disabledAlerts must contain only alert names, but contains " (join ", " .)) }}{{ end }}
{{- $_ := set $group "rules" $rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: openstack-operator
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec: {{- toYaml $file | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: openstack-operator-dashboard
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson (merge (deepCopy $labels) (dict "grafana_dashboard" "1")) }}
data:
  openstack-operator.json: {{ .Subcharts.config.Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
