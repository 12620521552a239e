/**
 * Names the rejected option in a validation message, such as "[keystone_authtoken] auth_url". Embed this fragment in a
 * single-quoted CEL string.
 */
export const optionName = "[' + self.section + '] ' + self.key + '";

/** The groups of options that `extraConfig` must not set, with their validation messages. */
export const forbiddenOptionMessages = {
  credential: `${optionName} must not be set, even from a Secret, because it is a credential. Use its spec field if one exists`,
  destination: `${optionName} must not be set, because it controls where the service sends passwords, tokens or files. Reference dependencies in the spec instead`,
  access: `${optionName} must not be set, because it controls authentication or authorization. Use policyOverrides or assign roles in Keystone instead`,
  code: `${optionName} must not be set, because it controls which code runs or with which privileges. Build the change into the image instead`,
  node: `${optionName} must not be set, because it gives instances access to host devices or changes the node for all workloads. Ask the node administrator to configure the nodes`,
  log: `${optionName} must not be set, because a custom log format can prevent the operator from redacting passwords`,
  wiring: `${optionName} must not be set, because the operator manages it. Use its spec field if one exists`,
};

/**
 * The options of a service or library that `spec.extraConfig` restricts, grouped by reason. Unlisted options are
 * allowed. Each value lists current and deprecated option names, separated by whitespace. An ambiguous name is written
 * as `section/name`.
 *
 * Classify an option by its effect, not by its name. For example, `password_regex` is harmless, but
 * `connection_parameters` can send the password to another host, and `pybasedir` changes the default path of a
 * template. test/configuration/options.txt lists every option with its group.
 */
export interface RestrictedOptions extends Partial<Readonly<Record<keyof typeof forbiddenOptionMessages, string>>> {
  /**
   * Options that select a plugin or driver. A short name such as `trunk` loads the service's own code and is allowed. A
   * module path can load arbitrary code and is rejected.
   */
  readonly pluginNames?: string;
  /** The allowed options that can appear several times in a file, each time with a different value. */
  readonly multiValued?: string;
}

/**
 * The restricted options of the shared OpenStack libraries. They are restricted for every service, because a library
 * can read options that the service does not declare.
 */
const sharedLibraryOptions: RestrictedOptions = {
  credential: `
    access_key access_secret access_token admin_token application_credential_secret asyncio_connection
    asyncio_slave_connection authorization_code backend_argument client_secret code connection connection_string
    consumer_key consumer_secret hmac_keys idp_otp_key memcache_password memcache_secret_key oauth2_client_secret
    passcode password redis_password slave_connection ssl_client_key_password token transport_url`,
  destination: `
    access_token_endpoint auth_uri auth_url connection_parameters device_authorization_endpoint discovery_endpoint
    endpoint endpoint_override identity_provider_url insecure memcache_servers memcached_servers oauth2_endpoint
    otlp_endpoint redirect_host redirect_uri redis_sentinels redis_server service_provider_endpoint
    www_authenticate_uri`,
  access: `
    delay_auth_decision enforce_new_defaults enforce_scope http_basic_auth_user_file policy_default_rule policy_dirs
    policy_file service_token_roles service_token_roles_required keystone_authtoken/service_type`,
  code: `
    api_paste_config backdoor_port backdoor_socket capabilities config_dir config_file config_source group
    helper_command log_config log_config_append proxies user`,
  log: `
    logging_context_format_string logging_debug_format_suffix logging_default_format_string logging_exception_prefix`,
  wiring: `
    auth_plugin auth_section auth_type default_domain_id default_domain_name domain_id domain_name lock_path
    memcache_security_strategy project_domain_id project_domain_name project_id project_name rabbit_quorum_queue
    rabbit_transient_quorum_queue region_name system_scope tenant_id tenant_name trust_id user_domain_id
    user_domain_name user_id user_name username`,
  multiValued: 'oslo_messaging_notifications/driver',
};

/** The options of Castellan, the library through which a service reads keys from a key manager. */
export const castellanRestrictedOptions: RestrictedOptions = {
  credential: 'approle_role_id approle_secret_id fixed_key root_token_id',
  destination: 'auth_endpoint barbican_endpoint vault_url verify_ssl',
  code: 'api_class key_manager/backend',
};

const splitNames = (text = ''): string[] => text.match(/\S+/g) ?? [];
const sharedNames = new Set(Object.values(sharedLibraryOptions).flatMap(splitNames));

/** Returns the names of a service's restricted options in `group`. An option of a shared library keeps its own group. */
export function restrictedOptionNames(lists: readonly RestrictedOptions[], group: string): readonly string[] {
  const namesIn = (list: RestrictedOptions) => splitNames(list[group as keyof RestrictedOptions]);
  return [...namesIn(sharedLibraryOptions), ...lists.flatMap(namesIn).filter((name) => !sharedNames.has(name))];
}
