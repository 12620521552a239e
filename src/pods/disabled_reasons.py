"""The reasons with which the operator disables a compute service. A program enables only the services with its own."""

CORDONED = "Kubernetes node is cordoned (openstack-operator)"
OUT_OF_SERVICE = "Kubernetes node is out of service (openstack-operator)"
