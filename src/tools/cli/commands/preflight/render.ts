/** Finds the objects that manifests result in, by deploying them in a simulated cluster that lacks nothing. */
import { Builtin, ofType, type KubeObject } from '../../../../kube/object.ts';
import type { KindDefinition } from '../../../../machines/engine/kind.ts';
import { createEmptyCopy, type CopyOptions } from '../../../plan/cluster-copy.ts';
import { describeObject } from '../../../plan/manifests.ts';
import { selectCloudObjects } from '../plan/input.ts';
import { orPassed, unknown, type Finding } from './result.ts';
import { defaultClassPlaceholder } from './storage.ts';

export interface RenderedCloud {
  /** The custom resources and their objects, except for Secrets, sorted by name. */
  readonly objects: readonly KubeObject[];
  /** Reports whether the simulation completed. If it did not, `objects` is incomplete. */
  readonly findings: readonly Finding[];
}

/** The operator can bind a Deployment to one node, such as that of a local volume. The cluster has other node names. */
function withoutNodeNames(object: KubeObject, names: ReadonlySet<string>): KubeObject {
  const deployment = structuredClone(ofType(Builtin.Deployment, object));
  const pod = deployment?.spec?.template.spec;
  if (deployment === undefined || pod?.nodeSelector === undefined) return object;
  pod.nodeSelector = Object.fromEntries(Object.entries(pod.nodeSelector).filter(([, value]) => !names.has(value)));
  return deployment;
}

/** @throws PlanError if a manifest is invalid. */
export async function renderCloud(
  kinds: readonly KindDefinition[],
  manifests: readonly KubeObject[],
  options: CopyOptions,
): Promise<RenderedCloud> {
  // The simulation is loaded on demand, so that it does not delay the start of other commands.
  const { deployFromScratch } = await import('../../../plan/direct-deployment.ts');
  const copy = createEmptyCopy({ ...options, settings: { ...options.settings, allowPrivileged: true } });
  const objects = selectCloudObjects(kinds, options.namespace, manifests);
  const simulation = await deployFromScratch(kinds, copy, (empty) => {
    const { api } = empty.world;
    for (const { metadata } of api.store.list(Builtin.StorageClass)) api.delete(Builtin.StorageClass, metadata);
    api.create(Builtin.StorageClass, defaultClassPlaceholder);
    empty.apply(objects.map((object) => ({ verb: 'apply', object })));
  });
  try {
    const names = new Set(objects.map(describeObject));
    const problems = simulation
      .listUnready()
      .filter((resource) => names.has(describeObject(resource)))
      .map((resource) =>
        unknown(
          `${describeObject(resource)} does not become Ready in a simulation, so the other checks cover only a part of it: ${resource.status?.conditions?.find(({ type }) => type === 'Ready')?.message}`,
          'Correct the manifest, and include all custom resources that it depends on. For custom images, use --operator-flags.',
        ),
      );
    const assumedNodes = new Set(simulation.world.api.store.list(Builtin.Node).map(({ metadata }) => metadata.name));
    return {
      objects: simulation
        .listObjects()
        .filter(({ kind }) => kind !== 'Secret')
        .map((object) => withoutNodeNames(object, assumedNodes))
        .toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1)),
      findings: orPassed(problems, 'The custom resources are valid and become Ready in a simulation.'),
    };
  } finally {
    simulation.stop();
  }
}
