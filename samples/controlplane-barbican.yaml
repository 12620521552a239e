# A control plane with Barbican, the optional Key Manager service. Nova uses the fake driver, which runs no virtual
# machines. Removing the barbican section keeps the database and the encryption key.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  release: '2026.1'
  ovnNetwork: {}
  nova:
    virtType: fake
  barbican: {}
