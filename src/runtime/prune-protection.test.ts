import { expect, it } from 'vitest';
import { namespace } from '../../test/support/test-cluster.ts';
import { testObjectRef, startKeystoneStack } from '../../test/support/keystone-stack.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { pruneProtectionAnnotations } from '../machines/engine/annotations.ts';
import { Annotation } from '../machines/openstack/operator.ts';

const kinds = [Builtin.Secret, Builtin.PersistentVolumeClaim, Builtin.Service, Builtin.Deployment, Builtin.ConfigMap];

it('restores the GitOps prune protection on objects without an owner, and restarts no Pod', async () => {
  const harness = await startKeystoneStack();
  const { cluster } = harness;
  const ownerless = () =>
    kinds.flatMap((type) =>
      cluster.world.api
        .list(type, { namespace })
        .items.filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] !== undefined)
        .filter(({ metadata }) => metadata.ownerReferences === undefined)
        .map((object) => ({ type, object })),
    );
  const names = ownerless().map(({ object }) => object.metadata.name);
  expect(names).toEqual(expect.arrayContaining(['keystone-fernet-keys', 'mariadb-root-password', 'data-mariadb-0']));
  const pods = harness.pods();
  harness.kill();
  const annotations = Object.fromEntries(Object.keys(pruneProtectionAnnotations).map((name) => [name, null]));
  for (const { type, object } of ownerless())
    await cluster.admin.mergePatch<KubeObject>(type, testObjectRef(object.metadata.name), {
      metadata: { annotations },
    });
  await harness.start();
  await cluster.clock.advance(60_000);
  for (const { object } of ownerless()) {
    expect(object.metadata.annotations).toMatchObject(pruneProtectionAnnotations);
    expect(object.metadata.annotations).not.toHaveProperty([Annotation.restored]);
  }
  expect([ownerless().length, harness.isStackReady(), harness.pods(), harness.createdJobs]).toEqual([
    names.length,
    true,
    pods,
    [],
  ]);
  harness.end();
});
