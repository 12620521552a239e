# `kubectl apply -k samples/` and `npm start` deploy the minimal control plane. Apply the other samples individually.
# The samples for standalone resources, such as mariadb.yaml and keystone.yaml, reference each other. Apply them to the
# same namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [controlplane-minimal.yaml]
