# Allows access to the operator's metrics port only from namespaces with the label `metrics: enabled`. Add this label to
# the Prometheus namespace. The policy does not affect kubelet probes or `kubectl port-forward`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: openstack-operator
  namespace: openstack-operator
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: openstack-operator
  policyTypes:
    - Ingress
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              metrics: enabled
      ports:
        - port: http
