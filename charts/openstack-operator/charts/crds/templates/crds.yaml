{{- /*
The CRDs are templates, because Helm does not upgrade the files in a chart's crds/ directory.
Helm keeps them after `helm uninstall` or `crds.enabled=false`, because deleting them would delete every control plane.
*/ -}}
{{- range $path, $text := .Files.Glob "definitions/*s.yaml" }}
---
{{- $definition := fromYaml (toString $text) }}
{{- $_ := set $definition.metadata "annotations" (merge (dict "helm.sh/resource-policy" "keep") ($definition.metadata.annotations | default dict)) }}
{{ toYaml $definition }}
{{- end }}
