{{- /* Renders the optional objects that expose the web UI. */ -}}
{{- $values := include "openstack-operator.values" . | fromYaml -}}
{{- $ui := $values.webUI -}}
{{- $labels := dict "app.kubernetes.io/name" "openstack-operator" -}}
{{- $metadata := dict "name" "openstack-operator-web" "namespace" .Release.Namespace "labels" $labels -}}
{{- if ne $ui.expose "None" }}
{{- if and (gt (int $values.replicas) 1) (not $ui.proxyHasStickySessions) }}
{{- fail "A web UI session is valid in only one operator Pod. Enable sticky sessions in your proxy and set webUI.proxyHasStickySessions=true, or set replicas=1" }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata: {{ merge (dict "annotations" $ui.serviceAnnotations) $metadata | toJson }}
spec:
  selector: {{ toJson $labels }}
  ports:
    - name: http
      port: 80
      targetPort: web
{{- if $values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{ toJson $metadata }}
spec:
  podSelector:
    matchLabels: {{ toJson $labels }}
  policyTypes: [Ingress]
  ingress:
    {{- if not $ui.allowFrom }}{{ fail "webUI.allowFrom must select the Pods of your proxy if networkPolicy is true" }}{{ end }}
    - from: {{ toJson $ui.allowFrom }}
      ports:
        - port: web
{{- end }}
{{- end }}
{{- if eq $ui.expose "Ingress" }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{ merge (dict "annotations" $ui.annotations) $metadata | toJson }}
spec:
  {{- with $ui.ingressClassName }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ required "webUI.hostname must be set for an Ingress" $ui.hostname | quote }}]
      secretName: {{ required "webUI.tlsSecretName must be set, because users send their tokens to the web UI" $ui.tlsSecretName | quote }}
  rules:
    - host: {{ quote $ui.hostname }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $metadata.name }}
                port:
                  name: http
{{- else if eq $ui.expose "HTTPRoute" }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{ merge (dict "annotations" $ui.annotations) $metadata | toJson }}
spec:
  {{- if not $ui.parentRefs }}{{ fail "webUI.parentRefs must name an HTTPS listener of a Gateway" }}{{ end }}
  parentRefs: {{ toJson $ui.parentRefs }}
  hostnames: [{{ required "webUI.hostname must be set for an HTTPRoute" $ui.hostname | quote }}]
  rules:
    - backendRefs:
        - name: {{ $metadata.name }}
          port: 80
{{- end }}
