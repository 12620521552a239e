{{- /* Renders the manifests in config/, which `npm run generate` copies into the subchart config, and applies the values to them. */ -}}
{{- $values := include "openstack-operator.values" . | fromYaml -}}
{{- $files := list "namespaced/generated.yaml" }}
{{- if eq $values.scope "Cluster" }}
{{- $files = list "rbac/generated.yaml" "rbac/planner.yaml" "rbac/viewer.yaml" "admission/deletion.yaml" "admission/images.yaml" "admission/secrets.yaml" "policy/account.yaml" "policy/namespaces.yaml" "policy/status.yaml" }}
{{- end }}
{{- $files = concat $files (list "operator/allowed-images.yaml" "operator/deployment.yaml") }}
{{- if $values.networkPolicy }}
{{- $files = append $files "operator/network.yaml" }}
{{- end }}
{{- range $file := $files }}
{{- range splitList "\n---\n" ($.Subcharts.config.Files.Get $file) }}
---
{{- $object := fromYaml . }}
{{- include "openstack-operator.set" (dict "object" $object "values" $values "chart" $.Chart "namespace" $.Release.Namespace) }}
{{ toYaml $object }}
{{- end }}
{{- end }}
