import type { RestrictedOptions } from '../../config/forbidden-options.ts';

/** The options of Designate that `extraConfig` must not set, or that need special validation. */
export const designateRestrictedOptions: RestrictedOptions = {
  credential: 'backend_url',
  destination: 'api_base_uri endpoints http_proxy https_proxy',
  access: 'auth_strategy maintenance_mode_role pecan_debug',
  code: 'allowed_remote_exmods allowed_rpc_exception_modules pybasedir root_helper',
  wiring: 'all_tcp control_exchange default_pool_id listen query_enforce_tsig state_path topic',
  pluginNames: 'emitter_type network_api notification_plugin quota_driver',
  multiValued: 'format formatv4 formatv6',
};
