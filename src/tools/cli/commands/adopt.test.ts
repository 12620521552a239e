import { beforeEach, describe, expect, it } from 'vitest';
import { createTestCli } from '../../../../test/support/cli.ts';
import { namespace, createTestCluster, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { mentions } from '../../../../test/support/messages.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import type { CliEnvironment } from '../environment.ts';
import { runCli } from '../run.ts';

let cloud: TestCluster;
let out: string;
let err: string;
let isConfirmed: boolean;
let cli: CliEnvironment;

beforeEach(async () => {
  cloud = await createTestCluster();
  [out, err, isConfirmed] = ['', '', false];
  cli = createTestCli({ client: cloud.admin, clock: cloud.clock, namespace }, (text) => void (out += text), {
    prompt: () => Promise.resolve(isConfirmed),
    printError: (text) => void (err += text),
  });
  await cloud.apply('MariaDB', 'mariadb');
});

async function runCommand(...args: string[]): Promise<number> {
  [out, err] = ['', ''];
  return runCli(args, cli);
}

/** Creates an object with the operator's label, as a backup tool or another user could. */
function createLabeledObject(type: ResourceType, name: string, metadata: object = {}): Promise<KubeObject> {
  const labels = { 'app.kubernetes.io/managed-by': 'openstack-operator' };
  const spec = type === Builtin.PersistentVolumeClaim ? { spec: claimSpec } : {};
  return cloud.admin.create(type, {
    apiVersion: 'v1',
    kind: type.kind,
    metadata: { namespace, name, labels, ...metadata },
    ...spec,
  });
}

const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

function ownerAnnotations(owner: string, signature?: string): object {
  return {
    annotations: {
      'openstack.k8s.io/owner': owner,
      ...(signature === undefined ? {} : { 'openstack.k8s.io/signature': signature }),
    },
  };
}

/** Writes the status that the operator reports for a name conflict. */
async function reportNameConflict(message: string): Promise<void> {
  const condition = {
    type: 'Stalled',
    status: 'True',
    reason: 'NameConflict',
    message,
    observedGeneration: 1,
    lastTransitionTime: '2026-01-01T00:00:00Z',
  };
  const [kind = '', name = ''] = message.split(' ')[0]?.split('/') ?? [];
  const cause = { kind, name, reason: 'NameConflict', since: '2026-01-01T00:00:00Z', needs: 'UserAction' };
  const machine = {
    stateVersion: 1,
    version: 1,
    value: { Provisioning: 'Pending' },
    since: '2026-01-01T00:00:00Z',
    checkpoint: {},
  };
  await cloud.admin.mergePatch(
    cloud.typeOf('MariaDB'),
    { namespace, name: 'mariadb' },
    { status: { conditions: [condition], cause, observedGeneration: 1, state: 'Pending', machine } },
    { subresource: 'status' },
  );
}

const adoptAnnotation = () => cloud.cr('MariaDB', 'mariadb')?.metadata.annotations?.['openstack.k8s.io/adopt'];

describe('kubectl openstack adopt', () => {
  it('lists the conflicting objects and adopts nothing without confirmation', async () => {
    const rootSecret = await createLabeledObject(Builtin.Secret, 'mariadb-root-password');
    await reportNameConflict('Secret/mariadb-root-password already exists and has no valid ownership signature');
    expect(await runCommand('adopt', 'mariadb/mariadb')).toBe(1);
    expect(out).toContain(rootSecret.metadata.uid);
    expect(out).toContain('Secret/mariadb-root-password');
    expect([err, adoptAnnotation()]).toEqual([expect.stringContaining('--yes'), undefined]);
  });

  it('requests adoption by UID, including unsigned objects that name the same owner', async () => {
    const rootSecret = await createLabeledObject(
      Builtin.Secret,
      'mariadb-root-password',
      ownerAnnotations('MariaDB/mariadb'),
    );
    const dataClaim = await createLabeledObject(
      Builtin.PersistentVolumeClaim,
      'data-mariadb-0',
      ownerAnnotations('MariaDB/mariadb'),
    );
    await createLabeledObject(Builtin.Secret, 'keystone-db-password', ownerAnnotations('Keystone/keystone'));
    await createLabeledObject(Builtin.Secret, 'mariadb-proven', ownerAnnotations('MariaDB/mariadb', 'key1:abc'));
    await reportNameConflict('Secret/mariadb-root-password already exists and has no valid ownership signature');
    expect(await runCommand('adopt', 'mariadb', '--yes')).toBe(0);
    expect(adoptAnnotation()).toBe(
      `Secret/mariadb-root-password=${rootSecret.metadata.uid},PersistentVolumeClaim/data-mariadb-0=${dataClaim.metadata.uid}`,
    );
    expect(out.trimEnd().split('\n').at(-1)).toMatch(
      mentions('MariaDB/mariadb', 'Secret/mariadb-root-password', 'PersistentVolumeClaim/data-mariadb-0'),
    );
  });

  it('annotates the adopted object, which requires permission to patch it', async () => {
    await createLabeledObject(Builtin.Secret, 'mariadb-root-password');
    await reportNameConflict('Secret/mariadb-root-password already exists and has no valid ownership signature');
    expect(await runCommand('adopt', 'mariadb/mariadb')).toBe(1);
    const annotations = () => cloud.get(Builtin.Secret, 'mariadb-root-password')?.metadata.annotations;
    expect(annotations()).toBeUndefined();
    expect(await runCommand('adopt', 'mariadb/mariadb', '--yes')).toBe(0);
    expect(annotations()).toEqual({ 'openstack.k8s.io/allow-adoption-by': 'MariaDB/mariadb' });
  });

  it('adopts all objects that were signed with the same lost key', async () => {
    await createLabeledObject(Builtin.Secret, 'mariadb-root-password', ownerAnnotations('MariaDB/mariadb', 'lost:abc'));
    await createLabeledObject(
      Builtin.PersistentVolumeClaim,
      'data-mariadb-0',
      ownerAnnotations('MariaDB/mariadb', 'lost:def'),
    );
    await createLabeledObject(Builtin.Secret, 'mariadb-proven', ownerAnnotations('MariaDB/mariadb', 'mine:abc'));
    await reportNameConflict('Secret/mariadb-root-password was signed with a different key');
    isConfirmed = true;
    expect(await runCommand('adopt', 'mariadb/mariadb')).toBe(0);
    expect(
      adoptAnnotation()
        ?.split(',')
        .map((part) => part.split('=')[0]),
    ).toEqual(['Secret/mariadb-root-password', 'PersistentVolumeClaim/data-mariadb-0']);
  });

  it('does not adopt an object that has another controller', async () => {
    const other = await cloud.apply('Memcached', 'memcached');
    const owner = { apiVersion: other.apiVersion, kind: 'Memcached', name: 'memcached', uid: other.metadata.uid };
    await createLabeledObject(Builtin.Secret, 'mariadb-root-password', {
      ownerReferences: [{ ...owner, controller: true }],
    });
    await reportNameConflict('Secret/mariadb-root-password belongs to Memcached/memcached');
    expect(await runCommand('adopt', 'mariadb/mariadb', '--yes')).toBe(1);
    expect(out).toMatch(/Secret\/mariadb-root-password .*Memcached\/memcached/);
    expect(adoptAnnotation()).toBeUndefined();
  });

  it('reports that there is nothing to adopt if there is no conflict', async () => {
    await createLabeledObject(Builtin.Secret, 'mariadb-root-password', ownerAnnotations('MariaDB/mariadb'));
    expect(await runCommand('adopt', 'mariadb/mariadb', '--yes')).toBe(0);
    expect([out, adoptAnnotation()]).toEqual([expect.stringContaining('MariaDB/mariadb'), undefined]);
    expect(out).not.toContain('Secret/');
  });
});
