// Pins the source of the Gateway API CRDs. Nothing is built from this module.
module openstack-operator.dev/gateway-api

go 1.27.0

require sigs.k8s.io/gateway-api v1.6.1
