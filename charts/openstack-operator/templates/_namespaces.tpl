{{- /*
The comma-separated namespaces that stay enabled without the label openstack.k8s.io/enabled, because they had custom
resources before the admission policy existed. Once the policy exists, the list only shrinks. `helm template` cannot read
the cluster, so it renders an empty list.
*/ -}}
{{- define "openstack-operator.existingNamespaces" -}}
{{- $names := list -}}
{{- range .Capabilities.APIVersions -}}
{{- if regexMatch "^openstack[.]k8s[.]io/[^/]+/" . -}}
{{- if ne (base .) "Scale" -}}
{{- range (lookup (dir .) (base .) "" "").items }}{{ $names = append $names .metadata.namespace }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $previous := $names -}}
{{- with lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" "openstack-operator-enabled-namespaces" -}}
{{- range .spec.variables }}{{ if eq .name "existing" }}{{ $previous = trimAll "'" .expression | splitList "," }}{{ end }}{{ end -}}
{{- end -}}
{{- $kept := list -}}
{{- range uniq $names | sortAlpha -}}
{{- $label := lookup "v1" "Namespace" "" . | dig "metadata" "labels" "openstack.k8s.io/enabled" "" -}}
{{- if and (has . $previous) (not $label) }}{{ $kept = append $kept . }}{{ end -}}
{{- end -}}
{{- join "," $kept -}}
{{- end -}}
