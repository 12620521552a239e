{{- /*
Renders the manifests from crds/ and config/ (or config/namespaced/), and applies the values to them.
`helm uninstall` keeps the CRDs, because deleting them would delete every control plane.
*/ -}}
{{- $values := include "openstack-operator.values" . | fromYaml -}}
{{- range $path, $text := .Files.Glob "definitions/*s.yaml" }}
---
{{- $definition := fromYaml (toString $text) }}
{{- $_ := set $definition.metadata "annotations" (merge (dict "helm.sh/resource-policy" "keep") ($definition.metadata.annotations | default dict)) }}
{{ toYaml $definition }}
{{- end }}
{{- $files := list "namespaced/generated.yaml" }}
{{- if eq $values.scope "Cluster" }}
{{- $files = list "rbac/generated.yaml" "rbac/viewer.yaml" "admission/images.yaml" "policy/account.yaml" "policy/namespaces.yaml" "policy/status.yaml" }}
{{- end }}
{{- $files = concat $files (list "operator/allowed-images.yaml" "operator/deployment.yaml") }}
{{- if $values.networkPolicy }}
{{- $files = append $files "operator/network.yaml" }}
{{- end }}
{{- range $file := $files }}
{{- range splitList "\n---\n" ($.Files.Get (print "config/" $file)) }}
---
{{- $object := fromYaml . }}
{{- include "openstack-operator.set" (dict "object" $object "values" $values "chart" $.Chart "namespace" $.Release.Namespace) }}
{{ toYaml $object }}
{{- end }}
{{- end }}
