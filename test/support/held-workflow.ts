import { expect, onTestFinished } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { createReadyCluster, isReady, namespace, type ResourceManifest } from './test-cluster.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

/**
 * Starts an operator on a cluster in which `manifests` are Ready, and returns functions that hold one workflow in a
 * state. The cluster stops when the test ends.
 */
export async function startHeldWorkflow(
  manifests: readonly ResourceManifest[],
  [kind, name, workflow]: readonly [kind: string, name: string, workflow: string],
) {
  const cloud = await createReadyCluster(manifests);
  await cloud.start();
  onTestFinished(cloud.stop);
  await cloud.clock.advance(60_000);
  const state = () => cloud.cr(kind, name)?.status?.machine?.value[workflow];
  const list = (type: Parameters<typeof cloud.get>[0]) => cloud.world.api.store.list(type, namespace);
  const versionOf = ({ metadata, data }: KubeObject) => JSON.stringify([metadata.uid, metadata.generation, data]);
  const readVersions = () =>
    new Map(
      [Builtin.Secret, Builtin.Deployment, Builtin.StatefulSet, Builtin.Job]
        .flatMap(list)
        .map((object) => [`${object.kind}/${object.metadata.name}`, versionOf(object)]),
    );
  let versions = readVersions();
  let release: (() => void) | undefined;

  const waitFor = async (description: string, predicate: () => boolean): Promise<void> => {
    release?.();
    release = undefined;
    const isMet = await cloud.clock.advanceUntil(predicate, 3_600_000);
    expect(isMet, `${description}; the state is ${state()}`).toBe(true);
  };
  return {
    cloud,
    /** Sets or removes an annotation, by default on the custom resource that has the workflow. */
    annotate: (annotation: keyof typeof Annotation, value: string | null, target = { kind, name }) =>
      cloud.patch(target.kind, target.name, { metadata: { annotations: { [Annotation[annotation]]: value } } }),
    /**
     * Runs the cluster until the workflow is in `expected`. From then on, new Pods whose names match `blockedPods`
     * neither become ready nor finish. Expects the workflow to stay in that state for five minutes.
     *
     * @returns The Secrets, workloads and Jobs that were created or changed since the previous call, sorted.
     */
    holdIn: async (expected: string, blockedPods = /./): Promise<string[]> => {
      await waitFor(`${workflow} enters ${expected}`, () => state() === expected);
      const ready = new Set(list(Builtin.Pod).flatMap((pod) => (isReady(pod) ? [pod.metadata.uid] : [])));
      release = cloud.world.overridePodBehavior(
        ({ metadata }) => !ready.has(metadata.uid) && blockedPods.test(metadata.name),
        { neverReady: true, hang: true },
      );
      await cloud.clock.advance(300_000);
      expect(state()).toBe(expected);
      const before = versions;
      versions = readVersions();
      return [...versions].flatMap(([object, version]) => (before.get(object) === version ? [] : [object])).toSorted();
    },
    /** Unblocks the Pods, and runs the cluster until the workflow is idle and all resources are Ready. */
    finish: () =>
      waitFor(
        `${workflow} finishes`,
        () => state() === 'Idle' && manifests.every((manifest) => isReady(cloud.cr(manifest[0], manifest[1]))),
      ),
  };
}
