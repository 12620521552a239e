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
{{- range $field := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" "volumes" -}}
{{- with index $values $field }}{{ $_ := set $pod $field . }}{{ end -}}
{{- end -}}
{{- with $values.affinity }}{{ $_ := mergeOverwrite $pod.affinity . }}{{ end -}}
{{- with $values.deploymentAnnotations }}{{ $_ := set $.object.metadata "annotations" . }}{{ end -}}
{{- with $values.strategy }}{{ $_ := set $.object.spec "strategy" . }}{{ end -}}
{{- $metadata := .object.spec.template.metadata -}}
{{- with $values.podAnnotations }}{{ $_ := set $metadata "annotations" . }}{{ end -}}
{{- range $key, $value := $values.podLabels -}}
{{- if hasKey $metadata.labels $key }}{{ fail (printf "podLabels must not contain %s, because the chart selects the Pods by this label" $key) }}{{ end -}}
{{- $_ := set $metadata.labels $key $value -}}
{{- end -}}
{{- with $values.podSecurityContext }}{{ $_ := set $pod "securityContext" . }}{{ end -}}
{{- with $values.containerSecurityContext }}{{ $_ := set $container "securityContext" . }}{{ end -}}
{{- with $values.volumeMounts }}{{ $_ := set $container "volumeMounts" . }}{{ end -}}
{{- $_ := set $container "imagePullPolicy" $values.image.pullPolicy -}}
{{- $_ := set $container "image" (include "openstack-operator.image" .) -}}
{{- $_ := set $container.resources.requests "memory" (printf "%vMi" $values.memory.request) -}}
{{- $_ := set $container.resources.requests "cpu" $values.cpuRequest -}}
{{- $_ := set $container.resources.limits "memory" (printf "%vMi" $values.memory.limit) -}}
{{- $_ := mergeOverwrite $container.resources $values.resources -}}
{{- $heapSize := include "openstack-operator.heapSize" $container.resources.limits.memory -}}
{{- range $variable := $container.env -}}
{{- if eq .name "NODE_OPTIONS" }}{{ $_ := set . "value" (print "--max-old-space-size=" $heapSize) }}{{ end -}}
{{- range $values.extraEnv -}}
{{- if eq .name $variable.name }}{{ fail (printf "extraEnv must not contain %s, because the chart sets this variable" .name) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $_ := set $container "env" (concat $container.env $values.extraEnv) -}}
{{- $args := $container.args -}}
{{- if eq $values.scope "Namespace" }}{{ $args = append $args (print "--namespace=" .namespace) }}{{ end -}}
{{- range $flag, $value := dict "release" $clouds.release "image-prefix" $clouds.imagePrefix "distro" $clouds.distro "pull-secret" $clouds.pullSecret "allowed-roles" (join "," $clouds.allowedRoles) "allowed-env" (join "," $clouds.allowedEnv) -}}
{{- if $value }}{{ $args = append $args (printf "--%s=%s" $flag $value) }}{{ end -}}
{{- end -}}
{{- if ne $values.webUI.expose "None" -}}
{{- $args = append $args "--web-host=0.0.0.0" -}}
{{- $_ := set $container "ports" (append $container.ports (dict "name" "web" "containerPort" 8081)) -}}
{{- end -}}
{{- if $clouds.allowPrivileged }}{{ $args = append $args "--allow-privileged" }}{{ end -}}
{{- $_ := set $container "args" (concat $args $values.extraArgs) -}}
{{- end -}}

{{- /* The size of the JavaScript heap in MiB, for a memory limit such as `1.5Gi`. */ -}}
{{- define "openstack-operator.heapSize" -}}
{{- $unit := regexFind "[MG]i?$" . -}}
{{- $bytes := mulf (trimSuffix $unit .) (get (dict "M" 1000000 "G" 1000000000 "Mi" 1048576 "Gi" 1073741824) $unit) -}}
{{- $limit := div (int64 $bytes) 1048576 -}}
{{- if lt $limit 256 }}{{ fail "resources.limits.memory must be at least 256Mi" }}{{ end -}}
{{- div $limit 2 -}}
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
that the previous chart did not have. Templates cannot read values.yaml, so defaults.yaml is a generated copy of it.
*/ -}}
{{- define "openstack-operator.values" -}}
{{- mergeOverwrite (.Files.Get "defaults.yaml" | fromYaml) .Values | toYaml -}}
{{- end -}}
