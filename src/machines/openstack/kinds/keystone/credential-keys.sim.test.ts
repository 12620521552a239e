// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { backupSpec, readKeys, startCloud } from '../../../../../test/support/backup-cloud.ts';
import { isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { Annotation } from '../../operator.ts';

async function startFixture() {
  const cloud = await startCloud();
  const keys = () => readKeys(cloud)['keystone-credential-keys'] ?? {};
  return {
    ...cloud,
    keys,
    request: (id: number) =>
      cloud.patch('Keystone', 'c-keystone', {
        metadata: { annotations: { [Annotation.rotate]: `credential-keys=${id}` } },
      }),
    untilRetired: (entry: string) =>
      cloud.until(
        () => entry in keys() && isReady(cloud.cr('Keystone', 'c-keystone')) && isReady(cloud.controlPlane()),
      ),
    editKeys: (data: object) =>
      cloud.admin.mergePatch(Builtin.Secret, { namespace, name: 'c-keystone-credential-keys' }, { data }),
  };
}

describe("the rotation of Keystone's credential keys", () => {
  it('replaces every API Pod before each step, survives operator restarts, and deletes no key', async () => {
    const { keys, request, until, untilRetired, restartOperator, world } = await startFixture();
    const apiPods = () =>
      world.api.store
        .list(Builtin.Pod)
        .map(({ metadata }) => metadata.name)
        .filter((name) => name.startsWith('c-keystone-api-'));
    const original = keys();
    await request(1);
    await until(() => '-1' in keys());
    const second = keys()['-1'];
    for (const entry of ['-2', '-3']) {
      const earlierPods = apiPods();
      await restartOperator(() => Promise.resolve());
      await until(() => entry in keys());
      expect(apiPods().filter((name) => earlierPods.includes(name))).toEqual([]);
    }
    expect(keys()).toEqual({ 0: original[0], 1: second, '-3': original[1] });
    await request(2);
    await untilRetired('-4');
    expect(keys()).toMatchObject({ '-3': original[1], '-4': second });
    expect(new Set(Object.values(keys())).size).toBe(4);
  });

  it('continues after the restore of a backup that was taken halfway through it', async () => {
    const { keys, request, until, untilRetired, override, apply, restore, cr, job } = await startFixture();
    const repair = override('key-rewrap', { exitCode: 1 });
    await request(1);
    await until(() => '-2' in keys());
    const { '-2': old, ...current } = keys();
    await apply('OpenStackBackup', 'b', backupSpec);
    await until(() => isReady(cr('OpenStackBackup', 'b')));
    repair();
    await untilRetired('-3');
    const repairSecond = override('key-rewrap', { exitCode: 1 });
    await request(2);
    await until(() => '-1' in keys());
    await restore('r', { backupRef: 'b' });
    await until(() => job('r-import') !== undefined);
    repairSecond();
    await until(() => isReady(cr('OpenStackRestore', 'r')));
    // The restore has undone the unfinished second rotation, so that rotation runs again after the first.
    await untilRetired('-4');
    expect(keys()).toEqual({ 0: current[0], 1: expect.any(String), '-3': old, '-4': current[1] });
  });

  it.each(['-1', '-2'])(
    'finishes together with an upgrade that starts while the Secret has the key %s',
    async (entry) => {
      const { keys, request, until, untilRetired, patch, controlPlane } = await startFixture();
      const original = keys();
      await request(1);
      await until(() => entry in keys());
      await patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1' } });
      await until(() => controlPlane()?.status?.['release'] === '2026.1');
      await untilRetired('-3');
      expect(keys()['-3']).toBe(original[1]);
    },
  );

  it('does not start while a backup has no room for another key', async () => {
    const { keys, request, editKeys, clock, untilRetired } = await startFixture();
    await editKeys(
      Object.fromEntries(Array.from({ length: 12 }, (_, index) => [-3 - index, btoa(`${'a'.repeat(43)}=`)])),
    );
    const full = keys();
    await request(1);
    await clock.advance(300_000);
    expect(keys()).toEqual(full);
    await editKeys({ '-3': null });
    await request(2);
    await untilRetired('-15');
  });
});
