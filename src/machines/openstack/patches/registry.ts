/**
 * Every change that the operator makes to the Python code of an image (ADR 22). This file is also the source of
 * docs/reference/runtime-patches.md. Add a patch only if no configuration option has the same effect.
 */

import { pythonProgram } from '../../engine/asset.ts';
import type { PythonProgram } from '../../engine/programs.ts';

interface RuntimePatch {
  /** The kinds that load the patch. Defaults to all services. */
  readonly kinds?: readonly string[];
  /** The Kolla images that load the patch. The others may lack its packages. Defaults to all images of the kinds. */
  readonly images?: readonly string[];
  /** The first and last OpenStack release that need the patch. In others, it must be harmless or have `neededIf`. */
  readonly releases: readonly [first: string, last: string];
  /** The behavior without the patch, in Markdown. */
  readonly reason: string;
  /** Markdown that links to an upstream report or change and states how it relates, or the reason why there is none. */
  readonly upstream: { readonly reference: string } | { readonly none: string };
  /**
   * The code that the patch replaces or relies on, as `module:attribute`. Append `(a, b)` to require that number of
   * positional parameters. Append ` uses x y` to require that the function refers to these names or strings. The check
   * imports the modules in order, so list a module that sets up eventlet first.
   */
  readonly targets: readonly string[];
  /** The action if a target does not match. Use `exit` if security, data or a probe depends on the patch. */
  readonly onFailure: 'exit' | 'skip';
  /** Set if disabling the patch would weaken security. `spec.disabledPatches` then rejects it. Name the alternative. */
  readonly offSwitch?: string;
  /** Delays the patch until the service imports this module, and thus until eventlet has patched the process. */
  readonly onImport?: string;
  /** Set if the API loads the patch only for some specs. The check of a new image omits it for the others. */
  readonly dependsOnSpec?: true;
  /** A Python expression that is false if the image does not need the patch. It can call `has_target`. */
  readonly neededIf?: string;
  readonly source: PythonProgram;
}

/** The newest release for which the patches were reviewed. A test fails until it is the newest supported release. */
const reviewed = '2026.2';

const bug = (id: number): string => `[bug ${id}](https://bugs.launchpad.net/bugs/${id})`;
const commit = (project: string, id: string): string =>
  `[commit ${id}](https://opendev.org/openstack/${project}/commit/${id})`;
const unreported = { none: 'This project has found no report of the defect, and has not filed one yet.' };
const forProbes = {
  none: 'It is not a defect. The readiness probe of the operator needs a signal that the service lacks.',
};

const amqp = 'oslo_messaging._drivers.amqpdriver';
const glanceDownloads = 'glance.common.scripts.utils';
const metadataAgent = 'neutron.agent.ovn.metadata.agent';
const ovsdb = 'neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb';
const ovnProvider = 'ovn_octavia_provider.helper:OvnProviderHelper';
/** This module reads options when it is imported, so a patch must not import it before Nova does. */
const compute = 'nova.compute.manager';

const patches = {
  'openssl-error-queue': {
    releases: ['2025.1', reviewed],
    reason: 'The error of a broken TLS connection fails the next read on a healthy one.',
    upstream: { reference: 'Reported as [CPython issue 148594](https://github.com/python/cpython/issues/148594).' },
    targets: ['read', 'write', 'send', 'do_handshake'].map((method) => `ssl:SSLSocket.${method}`),
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/clear_openssl_errors.py'),
  },
  'rpc-requeue': {
    releases: ['2025.1', reviewed],
    reason: 'An RPC server that is shutting down acknowledges requests without handling them. Their callers time out.',
    upstream: {
      reference: `The fix of ${bug(1695746)} made the listener acknowledge each request on receipt. No report is known.`,
    },
    targets: [`${amqp}:RpcAMQPListener.__call__(self, message)`, `${amqp}:RpcAMQPListener.stop uses _shutoff`],
    onFailure: 'skip',
    onImport: amqp,
    source: pythonProgram(import.meta.url, 'scripts/requeue_after_stop.py'),
  },
  'log-options': {
    releases: ['2025.1', reviewed],
    reason:
      'Most services log the values of all options when they start, even if `log_options` is false. These include the values that `extraConfig` reads from Secrets.',
    upstream: {
      reference: `The fix of ${bug(1461250)} added the option, but only for the launchers of oslo.service. No report is known.`,
    },
    targets: ['oslo_config.cfg:ConfigOpts.log_opt_values(self, logger, lvl)'],
    onFailure: 'exit',
    offSwitch: 'The patch has an effect only if `log_options` is false.',
    onImport: 'oslo_config.cfg',
    source: pythonProgram(import.meta.url, 'scripts/honor_log_options.py'),
  },
  'log-context': {
    releases: ['2025.1', reviewed],
    reason:
      "Each JSON log record contains the whole request context. That includes the service catalog and, in Heat, the user's password or EC2 signature.",
    upstream: {
      reference: `The fix of ${bug(1866705)} removed only the field \`auth_token_info\`. No report is known.`,
    },
    targets: ['oslo_context.context:RequestContext.get_logging_values(self)'],
    onFailure: 'exit',
    offSwitch: 'The patch has an effect only on JSON logs.',
    onImport: 'oslo_context.context',
    source: pythonProgram(import.meta.url, 'scripts/trim_log_context.py'),
  },
  'uwsgi-signals': {
    releases: ['2025.1', reviewed],
    reason: 'An API can replace the signal handlers of its uWSGI worker, which delays the termination of the Pod.',
    upstream: { none: 'It is not a defect of one project. uWSGI lets an application replace its handlers.' },
    targets: ['signal:signal'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/keep_shutdown_handlers.py'),
  },
  'memcached-tls': {
    releases: ['2025.1', reviewed],
    reason:
      "python-memcached connects without TLS. OpenStack's [TLS options](../adr/0016-one-security-mode.md) either do not work or lose the timeouts.",
    upstream: {
      reference:
        '[python-memcached issue 171](https://github.com/linsomniac/python-memcached/issues/171) requested TLS, and was closed without it.',
    },
    targets: [
      'memcache:_Host._get_socket(self) uses _check_dead family address socket_timeout buffer flush_on_next_connect mark_dead',
      'memcache:_Host.connect uses _get_socket',
      'memcache:_Host.mark_dead uses deaduntil flush_on_reconnect',
    ],
    onImport: 'memcache',
    onFailure: 'exit',
    offSwitch: 'Memcached accepts only TLS connections.',
    source: pythonProgram(import.meta.url, 'scripts/memcache_tls.py'),
  },
  'glance-http-proxy': {
    kinds: ['Glance'],
    dependsOnSpec: true,
    releases: ['2026.2', reviewed],
    reason:
      "With an HTTP proxy, an image import connects to the proxy's port on the host of the image, and sends the proxy's credentials there.",
    upstream: {
      reference: `The behavior comes from the fixes of OSSA-2026-038, an advisory that includes ${bug(2158999)}. No report is known.`,
    },
    targets: ['HTTPHandler.http_open', 'HTTPSHandler.https_open'].map(
      (method) => `${glanceDownloads}:_ValidatedExternal${method}(self, req) uses _pinned_ip_for_request`,
    ),
    onFailure: 'exit',
    offSwitch: 'The patch is loaded only if `spec.httpProxy` is set.',
    onImport: glanceDownloads,
    neededIf: `has_target("${glanceDownloads}:_PinnedHTTPConnection")`,
    source: pythonProgram(import.meta.url, 'scripts/download_through_proxy.py'),
  },
  'access-rules': {
    kinds: ['Glance', 'Keystone'],
    releases: ['2025.1', reviewed],
    reason:
      'The API does not apply the access rules of an application credential to every request of a user. The read-only credential of the monitor depends on them.',
    upstream: unreported,
    targets: [
      'keystonemiddleware.auth_token:BaseAuthProtocol.validate_allowed_request(self, request, token) uses service_token method path',
      'keystonemiddleware.auth_token:BaseAuthProtocol.process_request uses _service_token_roles_required service_token_valid',
    ],
    onFailure: 'exit',
    offSwitch: 'The patch only rejects requests that the access rules forbid.',
    source: pythonProgram(import.meta.url, 'scripts/enforce_access_rules.py'),
  },
  'node-requests': {
    kinds: ['Cinder'],
    images: ['cinder-api'],
    releases: ['2025.1', reviewed],
    reason:
      'The API denies the background requests of nova-compute, whose user has no `admin` role. Policy rules do not affect the project filter of database queries.',
    upstream: { none: 'It is not a defect. Cinder expects that nova-compute has the role `admin`.' },
    targets: ['oslo_context.context:RequestContext.from_environ(cls, environ) uses roles HTTP_X_ROLES'],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/node_requests.py'),
  },
  'cinder-heartbeat': {
    kinds: ['Cinder'],
    releases: ['2025.1', reviewed],
    reason:
      'The Pod of a worker is ready even if its driver has failed. A new scheduler can reject all volumes for two minutes.',
    upstream: forProbes,
    targets: ['cinder.service:Service.report_state(self) uses is_working model_disconnected'],
    onFailure: 'exit',
    onImport: 'cinder.service',
    source: pythonProgram(import.meta.url, 'scripts/cinder_heartbeat.py'),
  },
  'cinder-root-helper': {
    kinds: ['Cinder'],
    releases: ['2025.1', reviewed],
    reason: 'Cinder runs `qemu-img` through `sudo`, which fails in an unprivileged Pod. No option changes that.',
    upstream: { none: 'It is not a defect. Cinder expects that its user can run `sudo`.' },
    targets: ['cinder.utils:get_root_helper()'],
    onFailure: 'exit',
    onImport: 'cinder.utils',
    source: pythonProgram(import.meta.url, 'scripts/run_without_sudo.py'),
  },
  'cinder-internal-keystone': {
    kinds: ['Cinder'],
    images: ['cinder-api'],
    releases: ['2025.1', reviewed],
    reason:
      "Cinder looks up projects through Keystone's public endpoint, which Pods may be unable to reach. No option changes that.",
    upstream: {
      reference: `The lookup for default volume types comes from ${commit('cinder', 'e63cb8548a')}. No report is known.`,
    },
    targets: ['keystoneclient.client:Client', 'cinder.api.api_utils:_keystone_client uses client Client'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/use_internal_keystone.py'),
  },
  'cinder-restored-volumes': {
    kinds: ['Cinder'],
    images: ['cinder-api'],
    releases: ['2025.1', reviewed],
    reason:
      'After a restore, a user can **destroy a volume** whose [record is outdated](../operate/after-restore.md#locked-volumes). No volume status prevents every such request.',
    upstream: { none: 'It would be a new feature. Cinder assumes that its database is never older than its storage.' },
    targets: [
      ...[
        'delete(self, context, volume, force, unmanage_only, cascade)',
        'retype(self, context, volume, new_type, migration_policy)',
        'migrate_volume',
        'revert_to_snapshot(self, context, volume, snapshot)',
        'reimage',
        'reserve_volume(self, context, volume)',
        'initialize_connection(self, context, volume, connector)',
        'attach',
        '_extend(self, context, volume, new_size, attached)',
        'extend uses _extend',
        'extend_attached_volume uses _extend',
        'attachment_create(self, ctxt, volume_ref, instance_uuid, connector, attach_mode)',
        'attachment_delete(self, ctxt, attachment)',
      ].map((method) => `cinder.volume.api:API.${method}`),
      'cinder.backup.api:API.restore(self, context, backup_id, volume_id, name)',
      'cinder.group.api:API.delete(self, context, group, delete_volumes)',
      'cinder.compute.nova:novaclient(context, privileged_user, timeout, api_version)',
    ],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/protect_restored_volumes.py'),
  },
  'glance-stage-proxy': {
    kinds: ['Glance'],
    dependsOnSpec: true,
    releases: ['2025.1', reviewed],
    reason:
      'With `imageImport`, Glance cannot forward a request over TLS to the Pod that has staged an image. If that Pod no longer exists, deleting the image fails with HTTP 500.',
    upstream: { reference: `The client comes from ${commit('glance', '782ff60cbf')}. No report is known.` },
    targets: ['glance.context:get_ksa_client(context)', 'glance.api.v2.images:glance_context.get_ksa_client'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/proxy_to_stage_host.py'),
  },
  'glance-foreign-images': {
    kinds: ['Glance'],
    dependsOnSpec: true,
    releases: ['2025.1', reviewed],
    reason:
      'Glance deletes image data in the pool or bucket that its database names, even if another one is configured. A restored copy of a cloud would delete the images of the original.',
    upstream: { none: 'It is not a defect. Glance supports locations in other pools and buckets.' },
    targets: ['glance_store._drivers.rbd:Store.delete', 'glance_store._drivers.s3:Store.delete'],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/keep_foreign_images.py'),
  },
  'alembic-database-url': {
    kinds: ['Designate', 'Keystone'],
    releases: ['2025.1', reviewed],
    reason: 'The schema migration fails if the database password needs percent-encoding, and logs the password.',
    upstream: { none: 'Keystone 2026.2 has a fix, but this project has found no report for Keystone or Designate.' },
    targets: ['alembic.config:Config.set_main_option(self, name, value)'],
    onFailure: 'exit',
    offSwitch: 'The patch has no effect unless Alembic rejects the database URL.',
    source: pythonProgram(import.meta.url, 'scripts/escape_alembic_url.py'),
  },
  'keystone-ldap-failover': {
    kinds: ['Keystone'],
    dependsOnSpec: true,
    releases: ['2025.1', reviewed],
    reason: 'Each connection of a sign-in waits for an unreachable LDAP server before it tries the next one.',
    upstream: { none: 'It would be a new feature. Keystone leaves the choice of the server to libldap.' },
    targets: ['keystone.identity.backends.ldap.common:BaseLdap.get_connection uses use_pool LDAP_URL conn_timeout'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/ldap_failover.py'),
  },
  'keystone-password-exemption': {
    kinds: ['Keystone'],
    dependsOnSpec: true,
    releases: ['2025.1', reviewed],
    reason: 'A password policy can reject the generated passwords of service accounts. No user option exempts them.',
    upstream: { none: 'It would be a new feature, in the form of another user option.' },
    targets: [
      'keystone.common.validation.validators:validate_password(password)',
      'keystone.identity.core:Manager.create_user uses validators validate_password',
      'keystone.identity.core:Manager.update_user uses validators validate_password',
    ],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/exempt_passwords.py'),
  },
  'keystone-revoke-chain': {
    kinds: ['Keystone'],
    releases: ['2025.1', '2026.1'],
    reason:
      'Revoking a token does not revoke the tokens that were obtained with it. Signing out of Horizon would leave the tokens of projects valid.',
    upstream: { reference: `The fix of ${bug(2152573)} in 2026.2 has the same effect.` },
    targets: [
      'keystone.token.provider:Manager.revoke_token uses revoke_by_audit_id',
      'keystone.revoke.core:Manager.revoke_by_audit_id(self, audit_id)',
      'keystone.revoke.core:Manager.revoke_by_audit_chain_id',
    ],
    onFailure: 'exit',
    offSwitch: 'The patch has an effect only when a client revokes a token.',
    neededIf: 'not has_target("keystone.token.provider:Manager.revoke_token uses TOKENS_REGION")',
    source: pythonProgram(import.meta.url, 'scripts/revoke_token_chain.py'),
  },
  'keystone-totp': {
    kinds: ['Keystone'],
    dependsOnSpec: true,
    releases: ['2025.1', reviewed],
    reason:
      'Keystone does not offer TOTP. The option `[auth] methods` cannot extend the default list, which differs between images.',
    upstream: { none: 'It is not a defect. Keystone expects that a deployment lists all methods.' },
    targets: ['keystone.auth.core:load_auth_methods() uses AUTH_PLUGINS_LOADED methods'],
    onFailure: 'exit',
    offSwitch: 'The patch is loaded only if `totpEnabled` is true.',
    source: pythonProgram(import.meta.url, 'scripts/enable_totp.py'),
  },
  'manila-finish-requests': {
    kinds: ['Manila'],
    images: ['manila-scheduler', 'manila-share'],
    releases: ['2025.1', reviewed],
    reason: 'A stopping service abandons its running operations. Their shares keep a status such as `creating`.',
    upstream: {
      reference: `The defect appears with native threads, which come from ${commit('manila', '8c4deea2a4')} and are the default since 2026.2. No report is known.`,
    },
    targets: ['manila.service:Service.stop(self) uses rpcserver', 'manila.service:Service.__init__ uses rpcserver'],
    onFailure: 'skip',
    onImport: 'manila.service',
    source: pythonProgram(import.meta.url, 'scripts/finish_share_requests.py'),
  },
  'manila-scheduler-start': {
    kinds: ['Manila'],
    images: ['manila-scheduler', 'manila-share'],
    releases: ['2025.1', reviewed],
    reason: 'A new scheduler gives each share the status `error` until manila-share has sent its next report.',
    upstream: { none: "It would be a new feature. Only Cinder's scheduler has an option to wait for its backends." },
    targets: [
      'manila.scheduler.host_manager:HostManager.get_all_host_states_share',
      'manila.scheduler.host_manager:HostManager.__init__ uses service_states',
      'manila.manager:SchedulerDependentManager._publish_service_capabilities(self, context)',
      'manila.service:Service.start uses init_host_with_rpc',
    ],
    onFailure: 'skip',
    onImport: 'manila.service',
    source: pythonProgram(import.meta.url, 'scripts/await_share_backend.py'),
  },
  'neutron-hash-ring': {
    kinds: ['Neutron'],
    images: ['neutron-server'],
    releases: ['2026.2', reviewed],
    reason:
      'Neutron loses the OVN events of a stopped API process for up to 60 seconds. In older releases, the operator also prevents that with the option `api_workers`.',
    upstream: { reference: `The fix of ${bug(2155306)} removed the option that avoids the cache. No report is known.` },
    targets: ['neutron.common.ovn.hash_ring_manager:HashRingManager._load_hash_ring uses _wait_startup_before_caching'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/reload_hash_ring.py'),
  },
  'neutron-metadata-checksums': {
    kinds: ['Neutron'],
    images: ['neutron-metadata-agent'],
    releases: ['2025.1', reviewed],
    reason: 'With the userspace datapath, metadata responses over IPv6 have invalid checksums, so requests time out.',
    upstream: { reference: `The fix of ${bug(1904871)} covers only IPv4.` },
    targets: [
      `${metadataAgent}:MetadataAgent._ensure_datapath_checksum(self, namespace) uses ovs_idl ovn_bridge IptablesManager`,
    ],
    onFailure: 'skip',
    onImport: metadataAgent,
    source: pythonProgram(import.meta.url, 'scripts/fill_ipv6_checksums.py'),
  },
  'neutron-migrated-port': {
    kinds: ['Neutron'],
    images: ['neutron-server'],
    releases: ['2026.1', reviewed],
    reason: 'A port can stay `DOWN` after a live migration.',
    upstream: { reference: `The check comes from ${commit('neutron', 'ee20f78e72')}. No report is known.` },
    targets: [`${ovsdb}.ovsdb_monitor:PortBindingChassisUpdateEvent.match_fn(self, event, row, old) uses chassis`],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/activate_migrated_port.py'),
  },
  'neutron-ovn-sync': {
    kinds: ['Neutron'],
    images: ['neutron-server'],
    releases: ['2025.1', reviewed],
    reason:
      'After a restore, `neutron-ovn-db-sync-util` keeps outdated attributes in OVN, and omits address groups. In 2026.1, it also omits localnet ports.',
    upstream: {
      reference: `Address groups for OVN come from ${commit('neutron', '783d87dfea')}, which did not extend the tool. No report is known.`,
    },
    targets: [
      'neutron.cmd.ovn.neutron_ovn_db_sync_util:main',
      `${ovsdb}.ovn_db_sync:OvnNbSynchronizer.do_sync(self)`,
      `${ovsdb}.ovn_db_sync:OvnNbSynchronizer.__init__ uses _ovn_client`,
      `${ovsdb}.ovn_client:OVNClient.create_network uses _nb_idl`,
      `${ovsdb}.ovn_client:OVNClient.create_address_group`,
    ],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/complete_ovn_sync.py'),
  },
  'neutron-ovsdb-reconnect': {
    kinds: ['Neutron', 'Octavia'],
    images: ['neutron-server', 'octavia-api', 'octavia-driver-agent'],
    releases: ['2025.1', reviewed],
    reason: 'Writes are blocked for up to 24 seconds after the OVN northbound database has elected a new leader.',
    upstream: {
      none: 'It is not a defect. The pause is a default of the `ovs` library, for which Neutron has no option.',
    },
    targets: ['ovs.reconnect:Reconnect.Backoff.deadline(fsm, now) uses state_entered backoff'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/reconnect_quickly.py'),
  },
  'nova-heartbeat': {
    kinds: ['Nova'],
    images: ['nova-compute'],
    releases: ['2025.1', reviewed],
    reason: 'The Pod of nova-compute is ready before the host can build instances, so a rollout continues too early.',
    upstream: forProbes,
    targets: [
      'nova.servicegroup.drivers.db:DbDriver._report_state(self, service) uses model_disconnected',
      'nova.servicegroup.drivers.mc:MemcachedDriver._report_state(self, service) uses model_disconnected',
      `${compute}:ComputeManager.__init__ uses rt`,
      'nova.compute.resource_tracker:ResourceTracker.__init__ uses compute_nodes',
    ],
    onFailure: 'exit',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/nova_heartbeat.py'),
  },
  'nova-long-tasks': {
    kinds: ['Nova'],
    images: ['nova-compute'],
    releases: ['2026.1', '2026.1'],
    reason: 'A restart of nova-compute interrupts running instance builds and snapshots.',
    upstream: { reference: `Fixed in 2026.2 by ${commit('nova', 'fec26fb64b')}.` },
    targets: ['nova.service:Service.stop(self)', `${compute}:ComputeManager.cleanup_host(self)`],
    onFailure: 'skip',
    onImport: compute,
    neededIf: 'has_target("nova.utils:destroy_long_task_executor")',
    source: pythonProgram(import.meta.url, 'scripts/finish_long_tasks.py'),
  },
  'nova-queued-builds': {
    kinds: ['Nova'],
    images: ['nova-compute'],
    releases: ['2025.1', reviewed],
    reason: 'An instance whose build was queued during a restart of nova-compute gets the status `ERROR`.',
    upstream: { reference: `The fix of ${bug(1833581)} added this behavior. No report is known.` },
    targets: [
      'nova.service:Service.start(self)',
      `${compute}:ComputeManager._error_out_instances_whose_build_was_interrupted uses _set_instance_obj_error_state`,
    ],
    onFailure: 'skip',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/keep_queued_builds.py'),
  },
  'nova-node-identity': {
    kinds: ['Nova'],
    images: ['nova-compute'],
    releases: ['2025.1', reviewed],
    reason:
      'nova-compute does not start on a [reinstalled node](../operate/node-maintenance.md#reinstall-a-compute-node).',
    upstream: { none: 'It is not a defect. Nova expects that a deployment tool restores the file `compute_id`.' },
    targets: [
      `${compute}:ComputeManager._ensure_existing_node_identity(self, service_ref)`,
      'nova.virt.node:read_local_node_uuid',
      'nova.virt.node:write_local_node_uuid(node_uuid)',
    ],
    onFailure: 'skip',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/restore_node_identity.py'),
  },
  'nova-restored-instances': {
    kinds: ['Nova'],
    images: ['nova-compute'],
    releases: ['2025.1', reviewed],
    reason:
      'After a restore, nova-compute can stop or **destroy instances** to match [outdated records](../operate/after-restore.md#locked-instances).',
    upstream: { none: 'It would be a new feature. Nova assumes that its database is never older than its hosts.' },
    targets: [
      'nova.service:Service.start(self)',
      'nova.virt.driver:ComputeDriver.manage_image_cache(self, context, instances)',
      ...[
        '_init_instance(self, context, instance)',
        '_sync_instance_power_state',
        '_get_instances_on_driver',
        '_get_power_state',
        'periodic_tasks',
        'run_periodic_tasks uses _periodic_tasks',
      ].map((method) => `${compute}:ComputeManager.${method}`),
    ],
    onFailure: 'exit',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/protect_restored_instances.py'),
  },
  'nova-scp-protocol': {
    kinds: ['Nova'],
    images: ['nova-compute'],
    releases: ['2025.1', reviewed],
    reason: 'Copying a disk to another node fails, because `scp` uses SFTP, which the migration account rejects.',
    upstream: { none: 'It is not a defect. The migration account of the operator rejects SFTP.' },
    targets: [
      'oslo_concurrency.processutils:execute',
      'nova.virt.libvirt.volume.remotefs:SshDriver.copy_file uses scp processutils execute',
    ],
    onFailure: 'skip',
    onImport: 'nova.virt.libvirt.volume.remotefs',
    source: pythonProgram(import.meta.url, 'scripts/use_scp_protocol.py'),
  },
  'octavia-finish-requests': {
    kinds: ['Octavia'],
    images: ['octavia-api'],
    releases: ['2025.1', reviewed],
    reason:
      'A stopping API process discards the changes that it has accepted but not yet applied to OVN. Their load balancers stay in `PENDING_CREATE`, `PENDING_UPDATE` or `PENDING_DELETE`.',
    upstream: {
      reference: `The fix of ${bug(2093347)} removed the wait for the thread that applies the changes. No report is known.`,
    },
    targets: [
      `${ovnProvider}.__init__ uses helper_thread request_handler`,
      `${ovnProvider}.shutdown(self) uses requests REQ_TYPE_EXIT`,
      'uwsgi:atexit',
    ],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/finish_provider_requests.py'),
  },
} satisfies Record<string, RuntimePatch>;

export type PatchName = keyof typeof patches;

export const runtimePatches: Readonly<Record<PatchName, RuntimePatch>> = patches;

export const patchNames = Object.keys(patches) as readonly PatchName[];
