import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, testCloud } from '../../../test/support/cloud.ts';
import { Builtin } from '../../kube/object.ts';
import { GROUP, VERSION } from '../../machines/engine/resource.ts';
import { createLog } from '../serving/log.ts';

const namespace = 'cloud';
const resources = ['MariaDB', 'Memcached', 'Keystone'] as const;

/** A Ready Keystone in a namespace of its own, with the operator's log and all that it was refused. */
async function keystoneInItsNamespace() {
  // Slow controllers: time passes between the first thing that goes and the resources themselves.
  const cloud = await testCloud({ delays: { controller: [30_000, 30_000] } });
  const lines: string[] = [];
  const refused: string[] = [];
  const client = cloud.world.client();
  const log = createLog({ clock: cloud.clock, destination: { write: (line) => void lines.push(line) } });
  await cloud.start({
    log,
    client: {
      ...client,
      create: (type, object, options) =>
        client.create(type, object, options).catch((error: unknown) => {
          refused.push(`${type.kind}/${object.metadata.name}`);
          throw error;
        }),
    },
  });
  const make = async (): Promise<void> => {
    await cloud.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
    for (const kind of resources)
      await cloud.admin.apply(cloud.typeOf(kind), {
        apiVersion: `${GROUP}/${VERSION}`,
        kind,
        metadata: { namespace, name: kind.toLowerCase() },
        spec: {},
      });
  };
  const cr = (kind: string) => cloud.world.api.find(cloud.typeOf(kind), { namespace, name: kind.toLowerCase() });
  const isUp = () => resources.every((kind) => isReady(cr(kind)));
  await make();
  expect(await cloud.clock.until(isUp)).toBe(true);
  return { cloud, lines, refused, make, cr, isUp };
}

describe('a namespace that is being deleted', () => {
  it('has nothing made anew in it: one refusal is enough, and is told in one line', async () => {
    const { cloud, lines, refused, cr } = await keystoneInItsNamespace();
    [lines.length, refused.length] = [0, 0];
    await cloud.admin.delete(Builtin.Namespace, { name: namespace });
    const passwords = { namespace, labelSelector: 'app.kubernetes.io/managed-by=openstack-operator' };
    for (const { metadata } of (await cloud.admin.list(Builtin.Secret, passwords)).items)
      await cloud.admin.delete(Builtin.Secret, { namespace, name: metadata.name });
    await cloud.clock.advance(25_000);
    expect(cr('Keystone')?.metadata.deletionTimestamp).toBeUndefined();
    const made = refused.filter((name) => !name.startsWith('Event/'));
    expect(made.length).toBeGreaterThan(0);
    // Three resources may have been on their way at once; none asks again.
    expect(new Set(made).size).toBe(made.length);
    for (const kind of resources)
      expect(conditionOf(cr(kind), 'Ready')).toMatchObject({
        status: 'False',
        reason: 'NamespaceTerminating',
        message: expect.stringContaining('Namespace/cloud'),
      });
    expect(conditionOf(cr('Keystone'), 'Stalled')?.status).toBe('False');
    const told = lines.map(
      (line) => JSON.parse(line) as { level: string; namespace?: string; reason?: string; err?: object },
    );
    expect(
      told.filter(({ namespace: name, reason }) => name === namespace && reason === 'NamespaceTerminating'),
    ).toHaveLength(1);
    // Beside that its password was deleted, of which nobody knew yet that all goes.
    const other = told.filter(
      ({ level, reason, err }) => (level !== 'info' && reason !== 'SecretLost') || err !== undefined,
    );
    expect(other).toEqual([]);
    cloud.world.stop();
  });

  it('and is made anew under its name works at once', async () => {
    const { cloud, make, isUp, refused } = await keystoneInItsNamespace();
    await cloud.admin.delete(Builtin.Namespace, { name: namespace });
    await cloud.admin.delete(Builtin.Secret, { namespace, name: 'keystone-config' });
    expect(
      await cloud.clock.until(() => cloud.world.api.find(Builtin.Namespace, { name: namespace }) === undefined),
    ).toBe(true);
    refused.length = 0;
    await make();
    expect(await cloud.clock.until(isUp)).toBe(true);
    expect(refused).toEqual([]);
    cloud.world.stop();
  });
});
