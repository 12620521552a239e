/** A group of OpenStack options that `extraConfig` must not set, all for the same reason. */
interface ForbiddenOptionGroup {
  /** Completes the validation message "option auth_url in section [keystone_authtoken] of nova.conf …". */
  readonly messageSuffix: string;
  /**
   * Current and deprecated option names, separated by whitespace. A name that is ambiguous on its own is written as
   * `section/name`.
   */
  readonly options: string;
}

/**
 * The options that `extraConfig` must not set, grouped by reason. Unlisted options are allowed.
 *
 * Options are classified by their effect and not by their name. For example, `password_regex` is harmless,
 * `connection_parameters` can send the password to another host, and `pybasedir` is part of the default path of a
 * template. test/config-escaping/options.txt lists every option of every service with its group.
 *
 * Options after a prefix such as `nova:` or `neutron,nova:` apply only to those services. Options before the first
 * prefix are forbidden for all services, even one that does not list them, because libraries read some options that are
 * not listed anywhere.
 */
export const forbiddenConfigOptions = {
  credential: {
    messageSuffix:
      'must not be set, because it is a credential that every reader of this resource could see. Remove the option, and use a spec field that references a Secret',
    options: `
      access_key access_secret access_token admin_token application_credential_secret asyncio_connection
      asyncio_slave_connection authorization_code backend_argument client_secret code connection connection_string
      consumer_key consumer_secret hmac_keys idp_otp_key memcache_password memcache_secret_key oauth2_client_secret
      passcode password redis_password slave_connection ssl_client_key_password token transport_url
      keystone: invalid_password_hash_secret_key
      glance: cinder_store_application_credential_id cinder_store_application_credential_secret cinder_store_password
        metadata_encryption_key s3_store_access_key s3_store_secret_key swift_store_application_credential_id
        swift_store_application_credential_secret swift_store_key swift_store_user vmware_server_password
      neutron: ha_vrrp_auth_password
      nova: host_password
      barbican: kek login nss_password
      neutron,nova: metadata_proxy_shared_secret
      glance,nova,barbican: approle_role_id approle_secret_id fixed_key root_token_id`,
  },
  destination: {
    messageSuffix:
      'must not be set, because it controls where the service sends passwords, tokens or files. Remove the option, and reference dependencies in the spec instead',
    options: `
      access_token_endpoint auth_uri auth_url connection_parameters device_authorization_endpoint discovery_endpoint
      endpoint endpoint_override identity_provider_url insecure memcache_servers memcached_servers oauth2_endpoint
      otlp_endpoint redirect_host redirect_uri redis_sentinels redis_server service_provider_endpoint
      www_authenticate_uri
      keystone: debug_middleware idp_metadata_path sso_callback_template tls_req_cert trusted_dashboard ldap/url
      glance: cinder_api_insecure cinder_endpoint_template cinder_store_auth_address http_proxy_information
        https_insecure s3_store_host swift_store_auth_address swift_store_auth_insecure swift_store_config_file
        swift_store_endpoint vmware_api_insecure vmware_insecure vmware_server_host worker_self_reference_url
      neutron: nova_metadata_host nova_metadata_insecure ovn_nb_connection ovn_sb_connection designate/url
      nova: api_servers cloud_connector_url connection_uri endpoint_template host_ip injected_network_template
        live_migration_uri vendordata_dynamic_targets vendordata_jsonfile_path DEFAULT/web
      barbican: dogtag_plugin/dogtag_host kmip_plugin/host
      neutron,nova: ovsdb_connection
      keystone,glance: public_endpoint
      glance,nova,barbican: auth_endpoint barbican_endpoint vault_url verify_ssl`,
  },
  access: {
    messageSuffix:
      'must not be set, because it controls authentication or authorization. Remove the option, and assign roles in Keystone instead',
    options: `
      delay_auth_decision enforce_new_defaults enforce_scope http_basic_auth_user_file policy_default_rule policy_dirs
      policy_file service_token_roles service_token_roles_required keystone_authtoken/service_type
      keystone: additional_primary_auth_methods admin_project_domain_name admin_project_name
        allow_insecure_admin_trust_cross_project_credentials_access
        allow_insecure_application_credential_trust_escalation assertion_prefix issuer_attribute oauth2_authn_methods
        oauth2_cert_dn_mapping_id prohibited_implied_role remote_id_attribute trusted_issuer auth/methods
      glance: property_protection_file show_multiple_locations paste_deploy/flavor
      nova: disable_deep_image_inspection server_listen
      barbican: admin_role
      glance,nova: vmdk_allowed_types
      glance,barbican: allow_anonymous_access
      placement,neutron,nova: auth_strategy`,
  },
  code: {
    messageSuffix:
      'must not be set, because it controls which code runs or with which privileges. Remove the option, and build the change into the image instead',
    options: `
      api_paste_config backdoor_port backdoor_socket capabilities config_dir config_file config_source group
      helper_command log_config log_config_append proxies user
      keystone: domain_config_dir xmlsec1_binary auth/application_credential auth/ec2credential auth/external auth/mapped
        auth/oauth1
      glance: pydev_worker_debug_host pydev_worker_debug_port python_interpreter rbd_store_ceph_conf
      neutron: api_extensions_path core_plugin dhcp_driver dnsmasq_config_file kill_scripts_path
        network_scheduler_driver quota_driver root_helper root_helper_daemon router_scheduler_driver
      nova: available_filters images_rbd_ceph_conf mkisofs_cmd quobyte_client_cfg rbd_ceph_conf virt_mkfs
        weight_classes remote_debug/host remote_debug/port
      barbican: library_path sql_pool_class crypto/namespace secretstore/namespace
      glance,nova: hbaapi_lib_path rootwrap_config
      placement,nova: pybasedir
      glance,nova,barbican: api_class key_manager/backend`,
  },
  node: {
    messageSuffix:
      'must not be set, because it gives instances access to host devices or changes the node for all workloads. Remove the option, and ask the node administrator to configure the nodes',
    options: `
      nova: cpu_power_management cpu_power_management_strategy device_spec images_volume_group inject_partition
        passthrough_whitelist pci_passthrough_whitelist pmem_namespaces rng_dev_path`,
  },
  log: {
    messageSuffix:
      'must not be set, because a custom log format can prevent the operator from redacting passwords. Remove the option',
    options: `
      logging_context_format_string logging_debug_format_suffix logging_default_format_string logging_exception_prefix`,
  },
  wiring: {
    messageSuffix:
      'must not be set, because the operator manages it. Remove the option, and use the corresponding spec field if one exists',
    options: `
      auth_plugin auth_section auth_type default_domain_id default_domain_name domain_id domain_name lock_path
      memcache_security_strategy project_domain_id project_domain_name project_id project_name rabbit_quorum_queue
      rabbit_transient_quorum_queue region_name system_scope tenant_id tenant_name trust_id user_domain_id
      user_domain_name user_id user_name username
      keystone: key_repository max_active_keys credential/provider receipt/provider token/provider
      glance: default_backend default_store enabled_backends filesystem_store_datadir filesystem_store_datadirs
        node_staging_uri stores
      neutron: mechanism_drivers ovn_metadata_enabled
      nova: compute_driver instances_path metadata_listen metadata_listen_port novncproxy_host novncproxy_port
        osapi_compute_listen osapi_compute_listen_port service_metadata_proxy virt_type
      barbican: enabled_crypto_plugins enabled_secretstore_plugins host_href
      neutron,nova: DEFAULT/host
      glance,neutron: bind_host bind_port
      placement,nova: tempdir
      placement,neutron,nova: state_path`,
  },
} as const satisfies Readonly<Record<string, ForbiddenOptionGroup>>;

/**
 * Options that select a plugin or driver. A short name such as `trunk` loads the service's own code and is allowed. A
 * module path can load arbitrary code and is rejected.
 */
export const pluginNameOptions = `
  neutron: external_dns_driver firewall_driver interface_driver ipam_driver service_plugins`;

/** The allowed options that can appear several times in a file, each time with a different value. */
export const multiValuedOptions = `
  oslo_messaging_notifications/driver
  keystone: notification_opt_out
  glance: vmware_datastores
  neutron: service_provider
  nova: alias pci_alias reserved_huge_pages
  neutron,nova: forward_bridge_interface`;

/**
 * Parses an option list and returns the names that apply to the service that reads `file`. The file name must start
 * with the service name, as in `glance-api.conf`.
 */
export function optionNamesForFile(file: string, optionList: string): readonly string[] {
  const [service = ''] = file.split(/[-.]/);
  return optionList.split(/\s(?=[a-z,]+:)/).flatMap((group) => {
    const [names = '', services = service] = group.split(':').reverse();
    return services.split(',').includes(service) ? (names.match(/\S+/g) ?? []) : [];
  });
}
