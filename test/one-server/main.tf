terraform {
  required_providers {
    openstack = { source = "terraform-provider-openstack/openstack" }
  }
}

data "openstack_networking_network_v2" "public" {
  name = "public"
}

resource "openstack_networking_network_v2" "app" {
  name = "app"
}

resource "openstack_networking_subnet_v2" "app" {
  network_id = openstack_networking_network_v2.app.id
  cidr       = "192.168.7.0/24"
}

resource "openstack_networking_router_v2" "app" {
  name                = "app"
  external_network_id = data.openstack_networking_network_v2.public.id
}

resource "openstack_networking_router_interface_v2" "app" {
  router_id = openstack_networking_router_v2.app.id
  subnet_id = openstack_networking_subnet_v2.app.id
}

data "openstack_networking_secgroup_v2" "first" {
  name = "first"
}

resource "openstack_networking_port_v2" "app" {
  network_id         = openstack_networking_network_v2.app.id
  security_group_ids = [data.openstack_networking_secgroup_v2.first.id]
  fixed_ip {
    subnet_id = openstack_networking_subnet_v2.app.id
  }
}

resource "openstack_compute_instance_v2" "app" {
  name        = "app"
  image_name  = "cirros"
  flavor_name = "tiny"
  key_pair    = "first"
  network {
    port = openstack_networking_port_v2.app.id
  }
}

resource "openstack_networking_floatingip_v2" "app" {
  pool       = "public"
  port_id    = openstack_networking_port_v2.app.id
  depends_on = [openstack_networking_router_interface_v2.app]
}

resource "openstack_blockstorage_volume_v3" "app" {
  name = "app"
  size = 2
}

resource "openstack_compute_volume_attach_v2" "app" {
  instance_id = openstack_compute_instance_v2.app.id
  volume_id   = openstack_blockstorage_volume_v3.app.id
}

output "address" {
  value = openstack_networking_floatingip_v2.app.address
}
