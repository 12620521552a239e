/** An operation that copies a snapshot of a Redis to its own volume. The volume outlives the RedisBackup. */
import { defineOperation, jobResource, task, volumeResource, z, type RenderContext } from 'openstack-operator';
import { clientOf, operator, redis, serverLock, sizeField } from './redis.ts';

const spec = z.strictObject({
  redis: z.string().min(1).max(32).describe('Name of the Redis in this namespace.'),
  sizeGiB: sizeField,
});
type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;

const name = ({ cr }: Scope) => cr.spec.redis;

const check = task({
  id: 'check',
  type: redis.type,
  name,
  done: 'The Redis is available',
  next: (live, scope: Scope) =>
    live?.status?.conditions?.some(({ type, status }) => type === 'Available' && status === 'True')
      ? undefined
      : { reason: 'DependencyNotReady', message: `Redis/${name(scope)} is not available` },
});

const volume = volumeResource<Spec>({ id: 'data', storage: ({ sizeGiB }) => ({ size: `${sizeGiB}Gi` }) });

// The file gets its final name only after it has passed the checksum test.
const script = `redis-cli -h "$1" --rdb /backup/partial.rdb
redis-check-rdb /backup/partial.rdb
mv /backup/partial.rdb /backup/dump.rdb
sync /backup`;

const dump = jobResource<Spec>({
  id: 'dump',
  maxAttempts: 3,
  inputs: (scope) => ({ redis: name(scope) }),
  container: (scope) => {
    const server = scope.lookup.get(redis.type, { namespace: scope.namespace, name: name(scope) });
    return {
      ...clientOf(name(scope)),
      image: `${scope.settings.imagePrefix}/redis:${server?.spec?.version ?? '8.0'}`,
      command: ['sh', '-ec', script, 'sh', `${name(scope)}-primary`],
      mounts: [{ path: '/backup', claim: volume.name(scope) }],
    };
  },
});

export const redisBackup = defineOperation(
  { operator, kind: 'RedisBackup', plural: 'redisbackups', description: 'A snapshot of a Redis.', spec },
  {
    version: 1,
    startDeadline: () => '30m',
    // A new RedisBackup with the same name would overwrite the retained snapshot.
    refusesRepetition: true,
    checks: { Checked: { description: 'The Redis is available.', resources: [check] } },
    stages: [
      {
        Dumped: {
          description: 'The volume holds a verified snapshot.',
          lock: { lock: serverLock, mode: 'backup', name },
          resources: [volume, dump],
        },
      },
    ],
  },
);
