import type { RenderContext } from '../../engine/scope.ts';
import { usesClusteredDependency } from '../availability.ts';
import { databaseFailoverTimeoutSeconds } from '../time-outs.ts';
import type { ContainerOptions } from './pod-spec.ts';

/** Where an application reads the way to its database. */
export interface DatabaseConfigLocation {
  readonly conf: string;
  /** The section that names the database; `database` unless said otherwise. */
  readonly section?: string;
}

export const readinessPath = '/readyz';

/**
 * Ready is who reaches the database, which every request needs: a Pod that alone has lost it is left out after half a
 * minute, and a loss that all of them share for as long leaves no Service empty.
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

/** A WSGI application, in Python: answers 204 while the database does, and tells the log when that changes. */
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
