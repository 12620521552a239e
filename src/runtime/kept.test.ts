import { expect, it } from 'vitest';
import { namespace } from '../../test/support/cloud.ts';
import { at, cloudWith } from '../../test/support/keystone-cloud.ts';
import { Builtin } from '../kube/object.ts';
import { Annotation, keptByOthers } from '../machines/engine/annotations.ts';

const kinds = [Builtin.Secret, Builtin.PersistentVolumeClaim, Builtin.Service, Builtin.Deployment, Builtin.ConfigMap];

it('restores the GitOps prune protection on objects without an owner, and restarts no Pod', async () => {
  const up = await cloudWith();
  const { cloud } = up;
  const ownerless = () =>
    kinds.flatMap((type) =>
      cloud.world.api
        .list(type, { namespace })
        .items.filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] !== undefined)
        .filter(({ metadata }) => metadata.ownerReferences === undefined)
        .map((object) => ({ type, object })),
    );
  const names = ownerless().map(({ object }) => object.metadata.name);
  expect(names).toEqual(expect.arrayContaining(['keystone-fernet-keys', 'mariadb-root-password', 'data-mariadb-0']));
  const pods = up.pods();
  up.kill();
  const annotations = Object.fromEntries(Object.keys(keptByOthers).map((name) => [name, null]));
  for (const { type, object } of ownerless())
    await cloud.admin.mergePatch(type, at(object.metadata.name), { metadata: { annotations } });
  await up.start();
  await cloud.clock.advance(60_000);
  for (const { object } of ownerless()) {
    expect(object.metadata.annotations).toMatchObject(keptByOthers);
    expect(object.metadata.annotations).not.toHaveProperty([Annotation.restored]);
  }
  expect([ownerless().length, up.isUp(), up.pods(), up.begun]).toEqual([names.length, true, pods, []]);
  up.end();
});
