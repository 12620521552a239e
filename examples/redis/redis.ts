/** A Redis primary with read-only replicas. It has no automatic failover. */
import {
  Builtin,
  defineKind,
  defineOperator,
  defineWorkflow,
  generatedSecret,
  hasOutdatedImage,
  objectResource,
  passwordGenerator,
  restrictedPodSpec,
  serviceResource,
  statefulSetResources,
  z,
  type Lock,
  type RenderContext,
} from 'openstack-operator';

export const operator = defineOperator({
  name: 'redis-operator',
  application: 'Redis',
  group: 'redis.example.com',
  version: 'v1',
  settings: { imagePrefix: 'docker.io/library' },
});

export const sizeField = z.int().min(1).max(1024).default(1).describe('Size of each volume in GiB.');
const spec = z.strictObject({
  version: z.enum(['7.0', '8.0']).describe('Version of Redis.'),
  replicas: z.int().min(1).max(5).default(2).describe('Number of read-only replicas.'),
  maxMemoryMiB: z.int().min(16).max(65_536).default(256).describe('Memory for data. Above it, writes fail.'),
  sizeGiB: sizeField,
  deletionPolicy: z.enum(['Retain', 'Delete']).default('Retain').describe('Whether deletion keeps the data.'),
});
type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;

/** A backup and an upgrade of the same Redis wait for each other. */
export const serverLock: Lock<'upgrade' | 'backup'> = {
  kind: 'Redis',
  modes: {
    upgrade: { activity: 'upgrade', waitsFor: ['backup'] },
    backup: { activity: 'backup', waitsFor: ['upgrade'] },
  },
};

/** Returns the settings of a container that can log in to the Redis `name`. redis-cli reads REDISCLI_AUTH. */
export const clientOf = (name: string) => ({
  user: 999,
  env: { REDISCLI_AUTH: { secret: `${name}-password`, key: 'password' } },
});

const password = generatedSecret<Spec>({ id: 'password', keys: { password: passwordGenerator(32) } });

const settings = ({ cr }: Scope) => `dir /data\nappendonly yes\nmaxmemory ${cr.spec.maxMemoryMiB}mb\n`;
const config = objectResource({
  id: 'config',
  type: Builtin.ConfigMap,
  desired: (scope: Scope) => ({ data: { 'redis.conf': settings(scope) } }),
});

// The server reads the password from standard input, so that it is in no command line and no file.
const start = `exec redis-server - "$@" <<END
include /config/redis.conf
requirepass $REDISCLI_AUTH
masterauth $REDISCLI_AUTH
END`;

// A replica is ready only after it has copied the data. redis-cli exits with 0 even if the server is still loading.
const readinessChecks = {
  primary: 'redis-cli ping | grep -q PONG',
  replica: 'redis-cli info replication | grep -q master_link_status:up',
};

function declareServers(role: 'primary' | 'replica') {
  const image = ({ settings, cr }: Scope) => `${settings.imagePrefix}/redis:${cr.spec.version}`;
  const pod = (scope: Scope) =>
    restrictedPodSpec(scope, {
      ...clientOf(scope.name),
      name: 'redis',
      image: image(scope),
      command: [
        'sh',
        '-c',
        start,
        'sh',
        ...(role === 'replica' ? ['--replicaof', `${scope.name}-primary`, '6379'] : []),
      ],
      mounts: [
        { path: '/data', volume: 'data' },
        { path: '/config', configMap: config.name(scope) },
      ],
      readiness: { exec: { command: ['sh', '-c', readinessChecks[role]] }, periodSeconds: 5, timeoutSeconds: 5 },
    });
  const service = serviceResource<Spec>({
    id: `${role}-service`,
    suffix: role,
    workloadId: role,
    ports: { redis: 6379 },
  });
  const { statefulSet, volumes } = statefulSetResources<Spec>({
    id: role,
    serviceId: role,
    replicas: (spec) => (role === 'primary' ? 1 : spec.replicas),
    storage: ({ sizeGiB }) => ({ size: `${sizeGiB}Gi` }),
    config: (scope) => scope.digest(settings(scope)),
    image,
    pod,
    ...(role === 'replica' && { isAuxiliary: true }),
  });
  return { statefulSet, resources: [service, volumes, statefulSet] };
}
const [primary, replicas] = [declareServers('primary'), declareServers('replica')];

// A replica can load the data of an older primary, but not that of a newer one. The replicas are therefore first.
const lock = { lock: serverLock, mode: 'upgrade', name: ({ name }: Scope) => name };
const upgrade = defineWorkflow({
  name: 'Upgrade',
  description: 'Upgrades the replicas, and then the primary.',
  activity: 'Upgrading',
  targetVersion: ({ cr }: Scope) => cr.spec.version,
  guards: {
    'primary outdated': (scope: Scope) => hasOutdatedImage(scope, primary.statefulSet),
    'replicas upgraded': (scope: Scope) => {
      const { health, completed } = replicas.statefulSet.observe(scope);
      return completed || health === 'absent';
    },
  },
  states: {
    Idle: { description: 'The primary is current.', transitions: [{ guard: 'primary outdated', target: 'Replicas' }] },
    Replicas: {
      description: 'The replicas restart with the new version, one at a time.',
      runs: [replicas.statefulSet],
      lock,
      transitions: [{ guard: 'replicas upgraded', target: 'Primary' }],
    },
    Primary: { description: 'The primary restarts with the new version.', runs: [primary.statefulSet], lock },
  },
});

export const redis = defineKind(
  {
    operator,
    kind: 'Redis',
    plural: 'redises',
    description: 'A Redis primary with read-only replicas.',
    spec,
    rules: [{ rule: "oldSelf.version == '7.0' || self.version == '8.0'", message: 'version must not decrease' }],
  },
  {
    version: 1,
    checkpointSecret: 'password',
    workflows: [upgrade],
    steps: {
      Configured: { description: 'The password and the configuration exist.', resources: [password, config] },
      Serving: { description: 'The primary accepts writes.', resources: primary.resources },
      // This step is sticky, because the replicas change while the primary is still outdated.
      Replicated: { description: 'The replicas follow the primary.', order: 'sticky', resources: replicas.resources },
    },
  },
);
