import type { RestrictedOptions } from '../../config/forbidden-options.ts';

/** The options of Keystone that `extraConfig` must not set, or that need special validation. */
export const keystoneRestrictedOptions: RestrictedOptions = {
  credential: 'invalid_password_hash_secret_key',
  destination: `
    debug_middleware idp_metadata_path sso_callback_template tls_req_cert trusted_dashboard ldap/url public_endpoint`,
  access: `
    additional_primary_auth_methods admin_project_domain_name admin_project_name
    allow_insecure_admin_trust_cross_project_credentials_access allow_insecure_application_credential_trust_escalation
    assertion_prefix issuer_attribute oauth2_authn_methods oauth2_cert_dn_mapping_id prohibited_implied_role
    remote_id_attribute trusted_issuer auth/methods`,
  code: `
    domain_config_dir xmlsec1_binary auth/application_credential auth/ec2credential auth/external auth/mapped
    auth/oauth1`,
  wiring: 'key_repository max_active_keys credential/provider receipt/provider token/provider',
  multiValued: 'notification_opt_out',
};
