import type { RestrictedOptions } from '../../config/forbidden-options.ts';

/** The options of Neutron that `extraConfig` must not set, or that need special validation. */
export const neutronRestrictedOptions: RestrictedOptions = {
  credential: 'ha_vrrp_auth_password metadata_proxy_shared_secret',
  destination: `
    nova_metadata_host nova_metadata_insecure ovn_nb_connection ovn_sb_connection designate/url ovsdb_connection`,
  access: 'auth_strategy',
  code: `
    api_extensions_path core_plugin dhcp_driver dnsmasq_config_file kill_scripts_path network_scheduler_driver
    quota_driver root_helper root_helper_daemon router_scheduler_driver`,
  wiring: 'mechanism_drivers ovn_metadata_enabled DEFAULT/host bind_host bind_port state_path',
  pluginNames: 'external_dns_driver firewall_driver interface_driver ipam_driver service_plugins',
  multiValued: 'service_provider forward_bridge_interface',
};
