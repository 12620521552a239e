import type { RestrictedOptions } from '../../config/forbidden-options.ts';

/**
 * The options of Manila that `extraConfig` must not set. `share_driver` is among them, so the options of other drivers
 * have no effect. Only their credentials are listed.
 */
export const manilaRestrictedOptions: RestrictedOptions = {
  credential: `
    as13000_nas_password backend_url cephfs_ganesha_server_password emc_nas_password flashblade_api
    glusterfs_ganesha_server_password glusterfs_server_password gpfs_ssh_password hdfs_ssh_pw hitachi_hnas_password
    hitachi_hnas_ssh_private_key hitachi_hsp_password hpe3par_cifs_admin_access_password hpe3par_password
    hpe3par_san_password hpealletra_password infinibox_password infortrend_nas_password instorage_nas_password
    macrosan_nas_password maprfs_ssh_pw netapp_ca_certificate_file netapp_certificate_file netapp_password
    netapp_private_key_file nexenta_password qnap_nas_password quobyte_api_password service_instance_password
    tegile_nas_password vast_api_token vast_mgmt_password weka_org_admin_secret weka_password zfs_ssh_user_password
    zfssa_auth_password`,
  destination: 'neutron/url',
  access: 'admin_only_el_metadata admin_only_metadata auth_strategy',
  code: `
    backup_driver backup_mount_template backup_share_mount_template backup_share_unmount_template
    backup_unmount_template cephfs_conf_path compute_api_class data_manager db_backend db_driver
    drivers_private_storage_class hook_drivers image_api_class interface_driver monkey_patch monkey_patch_modules
    network_api_class osapi_share_extension quota/driver quota_driver rootwrap_config scheduler_driver
    scheduler_host_manager scheduler_json_config_location scheduler_manager share_api_class share_driver share_helpers
    share_manager share_mount_template share_unmount_template volume_api_class`,
  wiring: `
    cephfs_auth_id cephfs_cluster_name cephfs_filesystem_name cephfs_protocol_helper_type data_topic
    driver_handles_share_servers enabled_share_backends enabled_share_protocols DEFAULT/host scheduler_topic
    share_backend_name share_topic state_path`,
  multiValued: 'hpe3par_fpg netapp_flexgroup_pools',
};
