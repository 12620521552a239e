# A control plane with real compute nodes, two provider networks and gateway nodes.
# Label the nodes first, and replace the interface names and addresses. See docs/configure/provider-networks.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  release: '2026.1'
  ovnNetwork: {}
  neutron:
    dnsServers: [192.0.2.53]
    providerNetworks:
      - { name: physnet1 }
      - { name: datacenter, vlanRanges: [{ start: 100, end: 199 }] }
  nodeGroups:
    - name: gateways
      selector: { matchLabels: { example.com/role: gateway } }
      roles: [gateway]
      tunnelInterface: eth2
      networkMappings:
        - { providerNetwork: physnet1, bridge: br-ex, interface: eth1 }
    # All other nodes run instances, which can attach directly to the VLANs of the data center.
    - name: default
      availabilityZone: zone-a
      tunnelInterface: eth2
      networkMappings:
        - { providerNetwork: datacenter, bridge: br-vlan, interface: eth1 }
