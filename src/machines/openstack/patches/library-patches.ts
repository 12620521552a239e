import { pythonProgram } from '../../engine/asset.ts';
import { bug, definePatches } from './patch.ts';

const amqp = 'oslo_messaging._drivers.amqpdriver';

/** The patches of libraries that several services use. Every other patch is in the folder of its service. */
export const libraryPatches = definePatches({
  'openssl-error-queue': {
    reason: 'The error of a broken TLS connection fails the next read on a healthy one.',
    upstream: { reference: 'Reported as [CPython issue 148594](https://github.com/python/cpython/issues/148594).' },
    targets: ['read', 'write', 'send', 'do_handshake'].map((method) => `ssl:SSLSocket.${method}`),
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/clear_openssl_errors.py'),
  },
  'rpc-requeue': {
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
  'first-error': {
    reason:
      'Kubernetes reports only the end of the log of a crashed container. A service logs further errors while it stops, so the status would not show the cause.',
    upstream: { none: 'It is not a defect. The status needs the error in the termination message of the container.' },
    targets: ['logging:Logger.handle(self, record)'],
    onFailure: 'skip',
    onImport: 'oslo_log.log',
    source: pythonProgram(import.meta.url, 'scripts/report_first_error.py'),
  },
  'entry-point-index': {
    reason:
      'Each process spends up to a quarter of its start on the index of plugins, because a new container has no cache of it.',
    upstream: { none: 'This project has found no report of the defect, and has not filed one yet.' },
    targets: ['stevedore._cache:_build_cacheable_data uses entry_points executable prefix'],
    onFailure: 'skip',
    offSwitch: 'The patch does not change the index.',
    onImport: 'stevedore._cache',
    neededIf: 'sys.version_info >= (3, 12)',
    source: pythonProgram(import.meta.url, 'scripts/index_entry_points.py'),
  },
  'uwsgi-signals': {
    reason: 'An API can replace the signal handlers of its uWSGI worker, which delays the termination of the Pod.',
    upstream: { none: 'It is not a defect of one project. uWSGI lets an application replace its handlers.' },
    targets: ['signal:signal'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/keep_shutdown_handlers.py'),
  },
  'memcached-tls': {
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
  'access-rules': {
    reason:
      'The API does not apply the access rules of an application credential to every request of a user. The read-only credential of the monitor depends on them.',
    upstream: { none: 'This project has found no report of the defect, and has not filed one yet.' },
    targets: [
      'keystonemiddleware.auth_token:BaseAuthProtocol.validate_allowed_request(self, request, token) uses service_token method path',
      'keystonemiddleware.auth_token:BaseAuthProtocol.process_request uses _service_token_roles_required service_token_valid',
    ],
    onFailure: 'exit',
    offSwitch: 'The patch only rejects requests that the access rules forbid.',
    source: pythonProgram(import.meta.url, 'scripts/enforce_access_rules.py'),
  },
  'alembic-database-url': {
    reason: 'The schema migration fails if the database password needs percent-encoding, and logs the password.',
    upstream: { none: 'Keystone 2026.2 has a fix, but this project has found no report for Keystone or Designate.' },
    targets: ['alembic.config:Config.set_main_option(self, name, value)'],
    onFailure: 'exit',
    offSwitch: 'The patch has no effect unless Alembic rejects the database URL.',
    source: pythonProgram(import.meta.url, 'scripts/escape_alembic_url.py'),
  },
  'neutron-ovsdb-reconnect': {
    images: ['neutron-server', 'octavia-api', 'octavia-driver-agent'],
    reason: 'Writes are blocked for up to 24 seconds after the OVN northbound database has elected a new leader.',
    upstream: {
      none: 'It is not a defect. The pause is a default of the `ovs` library, for which Neutron has no option.',
    },
    targets: ['ovs.reconnect:Reconnect.Backoff.deadline(fsm, now) uses state_entered backoff'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/reconnect_quickly.py'),
  },
});
