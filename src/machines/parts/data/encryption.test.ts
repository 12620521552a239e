import { describe, expect, it } from 'vitest';
import { scopeWith } from '../../../../test/support/scope.ts';
import { conditionOf, isReady, testCloud } from '../../../../test/support/cloud.ts';
import { Builtin } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { speakingTLS } from './encryption.ts';

const set = (is: 'ready' | 'progressing') =>
  speakingTLS({
    id: 'server',
    type: Builtin.StatefulSet,
    nameIn: () => 'a',
    look: () => ({ is, settled: true, reason: 'r', message: 'm', by: { kind: 'StatefulSet', name: 'a' } }),
  } as unknown as Child<object>);

const learned = (is: 'ready' | 'progressing') => set(is).look(scopeWith({})).learned?.answers;

describe('TLS of a server', () => {
  it('is known to be spoken once all of its Pods were started so', () => {
    expect(learned('ready')).toEqual({ tls: 'spoken' });
    expect(learned('progressing')).toBeUndefined();
  });

  it('is what its clients speak, who trust the authority of this one alone', async () => {
    const cloud = await testCloud();
    const operator = await cloud.start();
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    const keystone = () => cloud.cr('Keystone', 'keystone');
    expect(await cloud.clock.until(() => isReady(keystone()), 600_000), conditionOf(keystone(), 'Ready')?.message).toBe(
      true,
    );
    const dataOf = (name: string) => cloud.get(Builtin.Secret, name)?.['data'] as Record<string, string>;
    const config = dataOf('keystone-config');
    expect(atob(config['keystone.conf'] ?? '')).toContain('/keystone?ssl_ca=/etc/openstack/database.crt\n');
    expect(config['database.crt']).toBe(dataOf('mariadb-tls')['ca.crt']);
    expect(JSON.stringify(config)).not.toContain(dataOf('mariadb-tls')['tls.key']);
    const deployment = cloud.get(Builtin.Deployment, 'keystone-api');
    expect(JSON.stringify(deployment)).toContain('/etc/openstack/database.crt');
    operator.kill();
    cloud.world.stop();
  });
});
