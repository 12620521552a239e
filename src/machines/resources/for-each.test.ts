import { beforeAll, describe, expect, it } from 'vitest';
import * as z from 'zod';
import { conditionOf, isReady, createTestCluster, type TestCluster } from '../../../test/support/test-cluster.ts';
import { Builtin } from '../../kube/object.ts';
import { defineKind } from '../engine/kind.ts';
import { actorsOf, buildKindMachine } from '../engine/machine/machine.ts';
import { deploymentVolume } from './data/volume.ts';
import { jobResource } from './jobs/job.ts';
import { restrictedPodSpec } from './pods/pod-spec.ts';
import { deploymentResource } from './workloads/workload.ts';
import { resourcePerName } from './for-each.ts';
import { deletionPolicyField, imageField } from '../openstack/config/spec-fields.ts';
import { imageFor } from '../openstack/pods/images.ts';
import { openStackOperator } from '../openstack/operator.ts';

const spec = z.strictObject({
  backends: z.array(z.string().max(16)).max(8).default([]),
  image: imageField,
  deletionPolicy: deletionPolicyField,
});
type Spec = z.output<typeof spec>;
const names = ({ backends }: Spec): readonly string[] => backends;

/** A test-only kind with a volume, a Job and a Deployment for each back end in the spec. */
const storage = defineKind(
  { operator: openStackOperator, kind: 'Storage', plural: 'storages', description: 'Back ends.', spec },
  {
    version: 1,
    steps: {
      Formatted: {
        description: 'Each back end has its disk.',
        resources: [
          resourcePerName<Spec>({
            id: 'disk',
            names,
            resourceFor: (id, name) =>
              deploymentVolume({ id, component: id, storage: () => ({ size: `${name.length}Gi` }) }),
          }),
          resourcePerName<Spec>({
            id: 'format',
            names,
            resourceFor: (id, name) =>
              jobResource({
                id,
                inputs: () => ({ backend: name }),
                container: (scope) => ({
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
        description: 'Each back end is available.',
        resources: [
          resourcePerName<Spec>({
            id: 'backend',
            names,
            resourceFor: (id, name) =>
              deploymentResource({
                id,
                replicas: () => 1,
                image: (scope) => imageFor(scope, 'cinder'),
                pod: (scope) =>
                  restrictedPodSpec(scope, {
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

let cloud: TestCluster;
const cr = () => cloud.cr('Storage', 's');
const applyBackends = (backends: readonly string[]) =>
  cloud.apply('Storage', 's', { backends, deletionPolicy: 'Delete' });
const waitForReady = async (): Promise<void> => {
  const { generation } = cr()!.metadata;
  const isObserved = () => (cr()?.['status'] as { observedGeneration?: number })?.observedGeneration === generation;
  expect(await cloud.clock.advanceUntil(() => isObserved() && isReady(cr()), 600_000)).toBe(true);
  await cloud.clock.advance(10_000);
};
/** Maps `Kind/name` to the UID of each existing object. */
const existingUids = () =>
  Object.fromEntries(
    [Builtin.Deployment, Builtin.Job, Builtin.PersistentVolumeClaim].flatMap((type) =>
      cloud.world.api.store
        .list(type, 'default')
        .map(({ kind, metadata: { name, uid } }) => [`${kind}/${name}`, uid] as const),
    ),
  );

describe('a step with one resource for each name in the spec', () => {
  beforeAll(async () => {
    cloud = await createTestCluster({ kinds: [storage] });
    await cloud.start();
  });

  it('invokes one actor for each step, regardless of the number of names', () => {
    const ready = buildKindMachine(storage).machine.getStateNodeById(`${storage.type.kind}.Provisioning.Ready`);
    expect(actorsOf(ready)).toEqual(storage.stepNames.map((step) => `ensure${step}`));
  });

  it('completes with an empty list', async () => {
    await applyBackends([]);
    await waitForReady();
    expect(existingUids()).toEqual({});
  });

  it('creates all objects for each name, and reports which one it is waiting for', async () => {
    cloud.world.faults.inject('image-missing:s-backend-b');
    await applyBackends(['a', 'b']);
    const readyMessage = (): string => conditionOf(cr(), 'Ready')?.message ?? '';
    expect(await cloud.clock.advanceUntil(() => readyMessage().includes('ImagePull'), 600_000)).toBe(true);
    expect(readyMessage()).toContain('Deployment/s-backend-b');
    cloud.world.faults.clear('image-missing:s-backend-b');
    await waitForReady();
    expect(Object.keys(existingUids()).sort()).toEqual([
      'Deployment/s-backend-a',
      'Deployment/s-backend-b',
      'Job/s-format-a',
      'Job/s-format-b',
      'PersistentVolumeClaim/s-disk-a',
      'PersistentVolumeClaim/s-disk-b',
    ]);
  });

  it('deletes the objects of a removed name, retains its volume, and leaves the others unchanged', async () => {
    const before = existingUids();
    await applyBackends(['b', 'c']);
    await waitForReady();
    const after = existingUids();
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

  it('deletes all objects, including retained volumes, when the custom resource is deleted', async () => {
    await cloud.admin.delete(storage.type, { namespace: 'default', name: 's' });
    expect(await cloud.clock.advanceUntil(() => cr() === undefined, 600_000)).toBe(true);
    await cloud.clock.advance(60_000);
    expect(existingUids()).toEqual({});
  });
});
