# A Heat template for the reference cloud. See docs/tutorials/deploy-a-cloud.md.
heat_template_version: '2021-04-16'
description: An instance on its own network, which accepts SSH connections at a floating IP.

parameters:
  public_key: { type: string }
  client_cidr: { type: string, constraints: [{ custom_constraint: net_cidr }] } # The addresses that may connect.
  image: { type: string, default: cirros }
  flavor: { type: string, default: tiny }
  external_network: { type: string, default: public }

resources:
  key:
    type: OS::Nova::KeyPair
    properties:
      name: { get_param: OS::stack_name }
      public_key: { get_param: public_key }
  network:
    type: OS::Neutron::Net
  subnet:
    type: OS::Neutron::Subnet
    properties:
      network: { get_resource: network }
      cidr: 10.0.0.0/24
  router:
    type: OS::Neutron::Router
    properties:
      external_gateway_info: { network: { get_param: external_network } }
  router_interface:
    type: OS::Neutron::RouterInterface
    properties:
      router: { get_resource: router }
      subnet: { get_resource: subnet }
  security_group:
    type: OS::Neutron::SecurityGroup
    properties:
      rules: [{ protocol: tcp, port_range_min: 22, port_range_max: 22, remote_ip_prefix: { get_param: client_cidr } }]
  port:
    type: OS::Neutron::Port
    properties:
      network: { get_resource: network }
      fixed_ips: [{ subnet: { get_resource: subnet } }]
      security_groups: [{ get_resource: security_group }]
  server:
    type: OS::Nova::Server
    properties:
      name: { get_param: OS::stack_name }
      image: { get_param: image }
      flavor: { get_param: flavor }
      key_name: { get_resource: key }
      networks: [{ port: { get_resource: port } }]
      user_data_format: RAW # Keeps the default user of the image.
      user_data: |
        #!/bin/sh
        # CirrOS has published passwords. Disable all passwords.
        sed -i 's/:[$][^:]*/:*/' /etc/shadow
  floating_ip:
    type: OS::Neutron::FloatingIP
    depends_on: router_interface
    properties:
      floating_network: { get_param: external_network }
      port_id: { get_resource: port }

outputs:
  address:
    value: { get_attr: [floating_ip, floating_ip_address] }
