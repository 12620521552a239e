import type { RestrictedOptions } from '../../config/forbidden-options.ts';

const multiValued = 'alias pci_alias reserved_huge_pages forward_bridge_interface';

/**
 * The options that the `extraConfig` of a node group must not set, or that need special validation. Unlike
 * `spec.extraConfig`, a group may set `device_spec` for PCI passthrough. Its options reach only the privileged
 * nova-compute Pods, which run only if the administrator of the operator has allowed privileged Pods.
 */
export const nodeGroupRestrictedOptions: RestrictedOptions = {
  credential: 'host_password metadata_proxy_shared_secret',
  destination: `
    api_servers cloud_connector_url connection_uri endpoint_template host_ip injected_network_template
    live_migration_uri live_migration_inbound_addr migration_inbound_addr my_ip
    vendordata_dynamic_targets vendordata_jsonfile_path DEFAULT/web ovsdb_connection`,
  access: 'disable_deep_image_inspection server_listen vmdk_allowed_types auth_strategy',
  code: `
    available_filters images_rbd_ceph_conf mkisofs_cmd quobyte_client_cfg rbd_ceph_conf virt_mkfs weight_classes
    remote_debug/host remote_debug/port hbaapi_lib_path rootwrap_config pybasedir`,
  node: `
    cpu_power_management cpu_power_management_strategy images_volume_group inject_partition
    passthrough_whitelist pci_passthrough_whitelist pmem_namespaces rng_dev_path`,
  wiring: `
    compute_driver instances_path metadata_listen metadata_listen_port novncproxy_host novncproxy_port
    osapi_compute_listen osapi_compute_listen_port service_metadata_proxy virt_type DEFAULT/host tempdir state_path
    live_migration_scheme live_migration_tunnelled live_migration_with_native_tls
    images_rbd_pool libvirt/rbd_user rbd_secret_uuid`,
  multiValued: `${multiValued} device_spec`,
};

/** The options that `spec.extraConfig` must not set, or that need special validation. */
export const novaRestrictedOptions: RestrictedOptions = {
  ...nodeGroupRestrictedOptions,
  node: `${nodeGroupRestrictedOptions.node} device_spec`,
  multiValued,
};
