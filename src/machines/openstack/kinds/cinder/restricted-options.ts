import type { RestrictedOptions } from '../../config/forbidden-options.ts';

/** The options of Cinder that `extraConfig` must not set, or that need special validation. */
export const cinderRestrictedOptions: RestrictedOptions = {
  credential: `
    backend_url backup_gcs_proxy_url backup_s3_sse_customer_key backup_s3_store_access_key backup_s3_store_secret_key
    backup_swift_key chap_password cisco_fc_fabric_password fc_fabric_password gpfs_user_password
    hitachi_mirror_auth_password hitachi_mirror_rest_password hpe3par_password kioxia_token lightos_jwt macrosan_replication_password
    macrosan_sdas_password metro_san_password nas_password netapp_ca_certificate_file
    netapp_certificate_file netapp_password netapp_private_key_file nexenta_password nexenta_rest_password
    pure_api_token u4p_failover_target
    rbd_iscsi_api_password replication_device san_password secondary_san_password spdk_rpc_password
    synology_one_time_pass synology_password vast_api_token vmstore_password vmware_host_password zadara_access_key`,
  destination: 'glance_api_insecure glance_api_servers glance_catalog_info public_endpoint token_auth_url',
  access: 'allowed_direct_url_schemes auth_strategy vmdk_allowed_types',
  code: `
    backup_api_class backup_ceph_conf backup_driver backup_manager compute_api_class consistencygroup_api_class
    group_api_class monkey_patch monkey_patch_modules osapi_volume_extension quota_driver rbd_ceph_conf rootwrap_config
    scheduler_driver scheduler_host_manager scheduler_manager scheduler_weight_handler transfer_api_class
    volume_api_class volume_driver volume_manager zone_driver fc_san_lookup_service`,
  wiring: `
    backend_host backup_ceph_pool backup_ceph_user cluster default_volume_type enabled_backends DEFAULT/host rbd_cluster_name
    rbd_pool rbd_secret_uuid rbd_user report_interval state_path volume_backend_name`,
  multiValued: 'excluded_domain_ip netapp_replication_aggregate_map vmware_cluster_name vmware_storage_profile',
};
