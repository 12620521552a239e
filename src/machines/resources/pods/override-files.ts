/** Copies the `files` of overrides into Secrets, so that a Pod can start after a source is deleted (ADR 8). */

import { asWorkload, Builtin, type KubeObject, type Secret, type Workload } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { completedAs, type ManagedResource, type ResourceObservation } from '../../engine/managed-resource.ts';
import { buildManagedObject } from '../../engine/ownership.ts';
import { fileCopyComponent, type FileSource, type PodOverride } from '../../engine/pod-override.ts';
import type { CachedSecret, RenderContext } from '../../engine/render-context.ts';
import { readAcceptedSpec } from '../../engine/revision.ts';
import { isLastApplied, serverSideAppliedResource } from '../applied-resource.ts';
import { removeExtraKeys } from '../drift.ts';
import { optionalResource } from '../optional-resource.ts';
import { digestFiles, fileCopySuffix, getFileCopy, listFileSources, listMountedFileCopies } from './overrides.ts';

type Scope = RenderContext<unknown>;

function locateSource({ namespace }: Scope, { secretName, configMapName = '' }: FileSource) {
  const type = secretName === undefined ? Builtin.ConfigMap : Builtin.Secret;
  return { type, ref: { namespace, name: secretName ?? configMapName } };
}

function getSource(scope: Scope, source: FileSource): (KubeObject & Partial<CachedSecret>) | undefined {
  const { type, ref } = locateSource(scope, source);
  return scope.lookup.get<KubeObject>(type, ref);
}

function appliedCopy(id: string, source?: FileSource): ManagedResource<unknown> {
  const readSource = (scope: Scope) => source && getSource(scope, source);
  return serverSideAppliedResource<unknown, Secret>({
    id,
    type: Builtin.Secret,
    desired: (scope, self) => ({
      object: { ...buildManagedObject(scope, self, fileCopyComponent), type: 'Opaque' },
      contentDigest: digestFiles(scope, readSource(scope)),
      ...(source && { dataSource: locateSource(scope, source) }),
    }),
    assessHealth: (scope, live, desired) => {
      const original = readSource(scope);
      const [copy, origin] = [live, original].map((each) => `${each?.kind}/${each?.metadata.name}`);
      const isSame = digestFiles(scope, live) === digestFiles(scope, original);
      return {
        ...completedAs('Exists', `${copy} has the files of ${origin}`),
        ...(!isSame && { hiddenDrift: `the files in ${copy} differ from those in ${origin}` }),
        ...(isLastApplied(scope.operator, live, desired) && removeExtraKeys(scope, live, original?.digests ?? {})),
      };
    },
  });
}

function reportMissingSource(scope: Scope, source: FileSource, isAdded: boolean): ResourceObservation {
  const { type, ref } = locateSource(scope, source);
  const involvedObject = { kind: type.kind, name: ref.name };
  const subject = `${type.kind}/${ref.name} (spec.overrides)`;
  const hasCopy = getFileCopy(scope, scope.name, source) !== undefined;
  // A fault that arises in the accepted spec must not stop the repair of other objects.
  const isTolerated = hasCopy || !isAdded;
  const common = { health: 'blocked', involvedObject, completed: isTolerated, isTolerated } as const;
  if (scope.lookup.isExistenceUnknown(type, ref)) {
    const message = `${subject} has not been read yet. If this persists, check the operator's log`;
    return { ...common, reason: 'Waiting', message };
  }
  const reason = type === Builtin.Secret ? 'SecretNotFound' : 'ConfigMapNotFound';
  const effect = hasCopy ? '. Until then, the Pods keep the previous files' : '';
  const message = `${subject} does not exist. Create it, or remove it from files${effect}`;
  return { ...common, reason, message, stalled: true };
}

/** Returns true if the workload mounts the Secret, or has Pods of an earlier template, which might. */
function mayMount({ metadata, spec, status }: Workload, name: string): boolean {
  const counts = { replicas: 0, updatedReplicas: 0, desiredNumberScheduled: 0, updatedNumberScheduled: 0, ...status };
  const isRolledOut =
    status?.observedGeneration === metadata.generation &&
    counts.replicas === counts.updatedReplicas &&
    counts.desiredNumberScheduled === counts.updatedNumberScheduled;
  return !isRolledOut || listMountedFileCopies(spec?.template.spec).includes(name);
}

function observeUnusedCopy(scope: Scope, id: string): ResourceObservation {
  const copy = optionalResource(appliedCopy(id), () => 'no override has these files');
  const { action, ...observation } = copy.observe(scope);
  const isInUse = [Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet]
    .flatMap((type) => scope.lookup.listLabeled<KubeObject>(type).flatMap((live) => asWorkload(live) ?? []))
    .some((workload) => mayMount(workload, copy.name(scope)));
  return { ...observation, ...(!isInUse && action && { action }) };
}

/** Declares one Secret for each source in `listEntries`. The checks of an edit mount it before the edit is accepted. */
export function fileCopies<Spec>(listEntries: (spec: Spec) => readonly PodOverride[]): ManagedResource<Spec> {
  const listAccepted = (scope: RenderContext<Spec>) => {
    const spec = readAcceptedSpec({ digest: scope.sign, operator: scope.operator }, scope.cr);
    return spec === undefined ? [] : listFileSources(listEntries(spec as Spec));
  };
  const listSources = (scope: RenderContext<Spec>) => [
    ...listAccepted(scope),
    ...listFileSources(listEntries(scope.cr.spec)),
  ];
  const observe = (scope: RenderContext<Spec>, id: string): ResourceObservation => {
    const hasId = (each: FileSource) => fileCopySuffix(each) === id;
    const source = listSources(scope).find(hasId);
    if (source === undefined) return observeUnusedCopy(scope, id);
    const observation = getSource(scope, source)
      ? appliedCopy(id, source).observe(scope)
      : reportMissingSource(scope, source, !listAccepted(scope).some(hasId));
    return { ...observation, watches: [locateSource(scope, source)] };
  };
  const instances = (scope: RenderContext<Spec>) => {
    const existing = scope.lookup
      .listLabeled(Builtin.Secret)
      .filter(({ metadata }) => metadata.labels?.[Label.component] === fileCopyComponent)
      .map(({ metadata }) => metadata.name.slice(scope.name.length + 1))
      .filter((id) => id.startsWith(`${fileCopyComponent}-`));
    return [...new Set([...listSources(scope).map(fileCopySuffix), ...existing])].map((id): ManagedResource<Spec> => ({
      ...appliedCopy(id),
      checksSpec: true,
      observe: (each) => observe(each, id),
    }));
  };
  return { ...appliedCopy(fileCopyComponent), checksSpec: true, instances };
}
