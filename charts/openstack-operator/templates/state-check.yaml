{{- /*
Fails if a custom resource of version 0.2.0 exists. The new CRDs would hide some of its fields from the old operator,
which keeps running until the rollout ends (ADR 8). `helm template` cannot read the cluster, so it checks nothing.
All operators share the CRDs, so a release that installs them checks every namespace.
*/ -}}
{{- $values := include "openstack-operator.values" . | fromYaml -}}
{{- $namespace := or (eq $values.scope "Cluster") $values.crds.enabled | ternary "" .Release.Namespace -}}
{{- range .Capabilities.APIVersions -}}
{{- if and (regexMatch "^openstack[.]k8s[.]io/[^/]+/" .) (ne (base .) "Scale") -}}
{{- range (lookup (dir .) (base .) $namespace "").items -}}
{{- if and (dig "status" "machine" "version" 0 .) (not (dig "status" "machine" "stateVersion" 0 .)) -}}
{{- fail (printf "%s/%s in the namespace %s belongs to operator version 0.2.0, which cannot be upgraded in place. Follow docs/installation/upgrade-operator.md" .kind .metadata.name .metadata.namespace) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
