import type { RenderContext } from '../engine/render-context.ts';
import { usesClusteredDependency } from './availability.ts';
import { databaseFailoverTimeoutSeconds } from './timeouts.ts';
import type { ContainerOptions } from '../resources/pod-spec.ts';

/** The configuration file and section that contain the database URL of a service. */
export interface DatabaseConfigLocation {
  readonly conf: string;
  /** The section with the `connection` option. Defaults to `database`. */
  readonly section?: string;
}

export const readinessPath = '/readyz';

/**
 * Returns a readiness probe that checks the database connection, which every request needs. A Pod without a connection
 * is removed from its Service after about 30 s. A shorter database outage therefore does not leave the Service without
 * endpoints.
 */
export function databaseReadinessProbe({
  readiness,
}: Pick<ContainerOptions, 'readiness'>): Pick<ContainerOptions, 'readiness'> {
  const { port = 0, scheme } = readiness?.httpGet ?? {};
  const httpGet = { port, path: readinessPath, ...(scheme === 'HTTPS' ? { scheme } : {}) };
  return { readiness: { ...readiness, httpGet, failureThreshold: 7 } };
}

/** Exits if the service's application failed to load. Otherwise uwsgi would route all requests to the readiness application. */
const requireLoadedApplication = `
try:
    import uwsgi
except ImportError:
    uwsgi = None
if uwsgi and uwsgi.opt['module'].decode().split(':')[0] not in sys.modules:
    raise ImportError('The WSGI application failed to load. See the previous error.')
`;

/**
 * Loads the policy before the process accepts requests. These services otherwise load it during the first request, without a
 * lock, so a concurrent request can see an incomplete policy and be denied. Neutron and Placement load theirs at startup.
 */
const loadPolicy = `
service = uwsgi.opt['module'].decode().split('.')[0] if uwsgi else None
if service == 'keystone':
    from keystone.common.rbac_enforcer.enforcer import RBACEnforcer
    enforcer = RBACEnforcer()._enforcer
    enforcer.suppress_deprecation_warnings = True
    enforcer.load_rules()
elif service == 'nova':
    from nova import policy
    policy.init()
elif service == 'barbican':
    from barbican.common import policy
    policy.init()
`;

/**
 * Returns the Python source of a WSGI application that responds with 204 while the database is reachable, and with 503
 * otherwise. It logs each change.
 */
export const databaseReadinessScript = <Spec>(
  scope: RenderContext<Spec>,
  { conf, section = 'database' }: DatabaseConfigLocation,
): string => `import sys
${requireLoadedApplication}${loadPolicy}
from oslo_config import cfg
import sqlalchemy

conf = cfg.ConfigOpts()
conf.register_opt(cfg.StrOpt('connection', secret=True), '${section}')
conf([], default_config_files=['${conf}'], default_config_dirs=[])
engine = sqlalchemy.create_engine(
    conf['${section}'].connection,
    poolclass=sqlalchemy.pool.NullPool,
    connect_args={'connect_timeout': ${usesClusteredDependency(scope, 'database') ? databaseFailoverTimeoutSeconds : 3}, 'read_timeout': 3, 'write_timeout': 3},
)
lost = None


def problem():
    try:
        with engine.connect() as connection:
            connection.execute(sqlalchemy.text('SELECT 1'))
    except Exception as error:
        return str(getattr(error, 'orig', None) or type(error).__name__)


def application(environ, start_response):
    global lost
    found = problem()
    if (found is None) != (lost is None):
        print('The database is reachable again' if found is None else f'The database is unreachable: {found}', file=sys.stderr)
    lost = found
    if found is None:
        start_response('204 No Content', [])
        return []
    start_response('503 Service Unavailable', [('Content-Type', 'text/plain')])
    return [b'The database is unreachable']
`;
