import { beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { conditionOf, isReady, testCloud, type TestCloud } from '../../../test/support/cloud.ts';
import { Builtin } from '../../kube/object.ts';
import { defineKind } from '../engine/kind.ts';
import { machineFor } from '../engine/machine/machine.ts';
import { volume } from './data/volume.ts';
import { job } from './pods/job.ts';
import { directPod, imageFor } from './pods/pod-spec.ts';
import { deployment } from './pods/workload.ts';
import { forEach } from './several.ts';
import { deletionPolicy, image } from './spec.ts';

const spec = z.strictObject({ backends: z.array(z.string().max(16)).max(8).default([]), image, deletionPolicy });
type Spec = z.output<typeof spec>;
const names = ({ backends }: Spec): readonly string[] => backends;

/** Made up: a volume, a Job and a workload for each back end that the spec names. */
const storage = defineKind(
  { kind: 'Storage', plural: 'storages', about: 'Back ends.', spec },
  {
    version: 1,
    steps: {
      Formatted: {
        about: 'Each back end has its disk.',
        apply: [
          forEach<Spec>({
            id: 'disk',
            names,
            child: (id, name) => volume({ id, component: id, storage: () => ({ size: `${name.length}Gi` }) }),
          }),
          forEach<Spec>({
            id: 'format',
            names,
            child: (id, name) =>
              job({
                id,
                key: () => ({ backend: name }),
                program: (scope) => ({
                  name: id,
                  image: imageFor(scope, 'cinder'),
                  user: 1,
                  command: ['format', name],
                  mounts: [],
                }),
              }),
          }),
        ],
      },
      Deployed: {
        about: 'Each back end answers.',
        apply: [
          forEach<Spec>({
            id: 'backend',
            names,
            child: (id, name) =>
              deployment({
                id,
                replicas: () => 1,
                image: (scope) => imageFor(scope, 'cinder'),
                pod: (scope) =>
                  directPod(scope, {
                    name: id,
                    image: imageFor(scope, 'cinder'),
                    user: 1,
                    command: ['serve', name],
                    mounts: [],
                  }),
              }),
          }),
        ],
      },
    },
  },
);

let cloud: TestCloud;
const cr = () => cloud.cr('Storage', 's');
const write = (backends: readonly string[]) => cloud.apply('Storage', 's', { backends, deletionPolicy: 'Delete' });
const settled = async (): Promise<void> => {
  const { generation } = cr()!.metadata;
  const isSeen = () => (cr()?.['status'] as { observedGeneration?: number })?.observedGeneration === generation;
  expect(await cloud.clock.until(() => isSeen() && isReady(cr()), 600_000)).toBe(true);
  await cloud.clock.advance(10_000);
};
/** Name → uid of what is there. */
const there = () =>
  Object.fromEntries(
    [Builtin.Deployment, Builtin.Job, Builtin.PersistentVolumeClaim].flatMap((type) =>
      cloud.world.api.store
        .list(type, 'default')
        .map(({ kind, metadata: { name, uid } }) => [`${kind}/${name}`, uid] as const),
    ),
  );

describe('A step whose children follow the spec', () => {
  beforeAll(async () => {
    cloud = await testCloud({ kinds: [storage] });
    await cloud.start();
  });

  it('is one effect in the picture, however many there are', () => {
    const { Ready } = machineFor(storage).states as Record<string, { invoke: { id: string }[] }>;
    expect(Ready?.invoke.map(({ id }) => id)).toEqual([
      'hold',
      'claim:disk',
      'run:format',
      'apply:backend',
      'remember',
    ]);
  });

  it('is done with none', async () => {
    await write([]);
    await settled();
    expect(there()).toEqual({});
  });

  it('has all for each, by the same steps, and says which of them it waits for', async () => {
    cloud.world.faults.begin('image-missing:s-backend-b');
    await write(['a', 'b']);
    const why = (): string => conditionOf(cr(), 'Ready')?.message ?? '';
    expect(await cloud.clock.until(() => why().includes('ImagePull'), 600_000)).toBe(true);
    expect(why()).toContain('Deployment/s-backend-b');
    cloud.world.faults.end('image-missing:s-backend-b');
    await settled();
    expect(Object.keys(there()).sort()).toEqual([
      'Deployment/s-backend-a',
      'Deployment/s-backend-b',
      'Job/s-format-a',
      'Job/s-format-b',
      'PersistentVolumeClaim/s-disk-a',
      'PersistentVolumeClaim/s-disk-b',
    ]);
  });

  it('takes away what is named no more, but its data, and touches no other', async () => {
    const before = there();
    await write(['b', 'c']);
    await settled();
    const after = there();
    expect(Object.keys(after).sort()).toEqual([
      'Deployment/s-backend-b',
      'Deployment/s-backend-c',
      'Job/s-format-b',
      'Job/s-format-c',
      'PersistentVolumeClaim/s-disk-a',
      'PersistentVolumeClaim/s-disk-b',
      'PersistentVolumeClaim/s-disk-c',
    ]);
    for (const [name, uid] of Object.entries(after)) if (name.endsWith('-b')) expect(uid, name).toBe(before[name]);
  });

  it('goes with all that there ever was', async () => {
    await cloud.admin.delete(storage.type, { namespace: 'default', name: 's' });
    expect(await cloud.clock.until(() => cr() === undefined, 600_000)).toBe(true);
    await cloud.clock.advance(60_000);
    expect(there()).toEqual({});
  });
});
