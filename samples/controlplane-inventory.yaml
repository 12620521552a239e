# A minimal control plane, and the objects that an administrator provides in it. See docs/configure/inventory.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  ovnNetwork: {}
  nova:
    virtType: fake
---
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackInventory
metadata:
  name: site
spec:
  controlPlaneRef: cloud
  flavors:
    - { name: small, vcpus: 1, memorySize: 2Gi, diskSize: 20Gi }
    - { name: large, vcpus: 4, memorySize: 8Gi, diskSize: 80Gi, properties: { 'hw_rng:allowed': 'true' } }
  images:
    - name: linux
      # Replace with the URL of your image, and the checksum that its publisher lists.
      sourceURL: https://images.example.org/linux.qcow2
      checksum: sha256:0000000000000000000000000000000000000000000000000000000000000000
      diskFormat: qcow2
  networks:
    - name: public
      providerNetwork: physnet1
      routerExternal: true
      subnets:
        # Replace with the addresses of your physical network.
        - name: public
          cidr: 203.0.113.0/24
          gateway: 203.0.113.1
          dhcp: false
          allocationPools: [{ start: 203.0.113.100, end: 203.0.113.250 }]
  aggregates:
    - { name: ssd, properties: { ssd: 'true' } }
  projects:
    - name: demo
      quotas: { instances: 20, vcpus: 40, memorySize: 80Gi, floatingIPs: 5 }
      roleAssignments: [{ user: admin, role: reader }]
  accounts:
    - { name: automation, project: demo, roles: [member] }
