{{- /* Applies the values and the release namespace to an object from config/. */ -}}
{{- define "openstack-operator.set" -}}
{{- $object := .object -}}
{{- $clouds := .values.clouds -}}
{{- $allowed := prepend $clouds.allowedImages $clouds.imagePrefix | uniq | join "," -}}
{{- if hasKey $object.metadata "namespace" }}{{ $_ := set $object.metadata "namespace" .namespace }}{{ end -}}
{{- range $object.subjects }}{{ $_ := set . "namespace" $.namespace }}{{ end -}}
{{- if eq $object.metadata.name "allowed-images" }}{{ $_ := set $object.data "images" $allowed }}{{ end -}}
{{- if eq $object.kind "ValidatingAdmissionPolicy" -}}
{{- range $object.spec.variables }}{{ if eq .name "list" }}{{ $_ := set . "expression" (printf "'%s'" $allowed) }}{{ end }}{{ end -}}
{{- end -}}
{{- if eq $object.kind "Deployment" }}{{ include "openstack-operator.deployment" . }}{{ end -}}
{{- end -}}

{{- define "openstack-operator.deployment" -}}
{{- $values := .values -}}
{{- $clouds := $values.clouds -}}
{{- $pod := .object.spec.template.spec -}}
{{- $container := index $pod.containers 0 -}}
{{- $_ := set .object.spec "replicas" $values.replicas -}}
{{- range $field := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" -}}
{{- with index $values $field }}{{ $_ := set $pod $field . }}{{ end -}}
{{- end -}}
{{- $_ := set $container "image" (include "openstack-operator.image" .) -}}
{{- $_ := set $container.resources.requests "memory" (printf "%vMi" $values.memory.request) -}}
{{- $_ := set $container.resources.requests "cpu" $values.cpuRequest -}}
{{- $_ := set $container.resources.limits "memory" (printf "%vMi" $values.memory.limit) -}}
{{- range $container.env -}}
{{- if eq .name "NODE_OPTIONS" }}{{ $_ := set . "value" (printf "--max-old-space-size=%d" (div $values.memory.limit 2)) }}{{ end -}}
{{- end -}}
{{- $args := $container.args -}}
{{- if eq $values.scope "Namespace" }}{{ $args = append $args (print "--namespace=" .namespace) }}{{ end -}}
{{- range $flag, $value := dict "release" $clouds.release "image-prefix" $clouds.imagePrefix "distro" $clouds.distro "pull-secret" $clouds.pullSecret -}}
{{- if $value }}{{ $args = append $args (printf "--%s=%s" $flag $value) }}{{ end -}}
{{- end -}}
{{- if $clouds.allowPrivileged }}{{ $args = append $args "--allow-privileged" }}{{ end -}}
{{- $_ := set $container "args" (concat $args $values.extraArgs) -}}
{{- end -}}

{{- /* The operator image: the overrides in the values, or else the image of the release from Chart.yaml. */ -}}
{{- define "openstack-operator.image" -}}
{{- $image := .values.image -}}
{{- $released := .chart.Annotations -}}
{{- $digest := $image.digest -}}
{{- if not (or $digest $image.tag) }}{{ $digest = index $released "openstack.k8s.io/image-digest" }}{{ end -}}
{{- $image.repository | default (index $released "openstack.k8s.io/image-repository") -}}
{{- if $digest }}@{{ $digest }}{{ else }}:{{ $image.tag | default "dev" }}{{ end -}}
{{- end -}}

{{- /*
The values as YAML, completed with the defaults of this chart. After `helm upgrade --reuse-values`, .Values lacks the keys
that the previous chart did not have. Templates cannot read values.yaml, so defaults.yaml is a symbolic link to it.
*/ -}}
{{- define "openstack-operator.values" -}}
{{- mergeOverwrite (.Files.Get "defaults.yaml" | fromYaml) .Values | toYaml -}}
{{- end -}}
