apiVersion: v2
name: openstack-operator
description: A Kubernetes operator that deploys and manages OpenStack.
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: '>=1.31.0-0'
keywords: [openstack, operator, cloud]
dependencies:
  - name: crds
    version: 0.0.0
    condition: crds.enabled
  - name: config
    version: 0.0.0
# scripts/package-chart.sh writes the image of a release here. It must not be in values.yaml, because
# `helm upgrade --reuse-values` replaces the default values of the new chart with the old ones.
annotations:
  openstack.k8s.io/image-repository: openstack-operator
  openstack.k8s.io/image-digest: ''
