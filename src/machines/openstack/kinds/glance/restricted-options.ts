import type { RestrictedOptions } from '../../config/forbidden-options.ts';

/** The options of Glance that `extraConfig` must not set, or that need special validation. */
export const glanceRestrictedOptions: RestrictedOptions = {
  credential: `
    cinder_store_application_credential_id cinder_store_application_credential_secret cinder_store_password
    metadata_encryption_key s3_store_access_key s3_store_secret_key swift_store_application_credential_id
    swift_store_application_credential_secret swift_store_key swift_store_user vmware_server_password`,
  destination: `
    cinder_api_insecure cinder_endpoint_template cinder_store_auth_address http_proxy_information https_insecure
    s3_store_host swift_store_auth_address swift_store_auth_insecure swift_store_config_file swift_store_endpoint
    vmware_api_insecure vmware_insecure vmware_server_host worker_self_reference_url public_endpoint`,
  access: `
    property_protection_file show_multiple_locations paste_deploy/flavor vmdk_allowed_types allow_anonymous_access`,
  code: `
    pydev_worker_debug_host pydev_worker_debug_port python_interpreter rbd_store_ceph_conf hbaapi_lib_path
    rootwrap_config`,
  wiring: `
    default_backend default_store enabled_backends filesystem_store_datadir filesystem_store_datadirs node_staging_uri
    stores bind_host bind_port rbd_store_pool rbd_store_user s3_store_bucket s3_store_large_object_size`,
  multiValued: 'vmware_datastores',
};
