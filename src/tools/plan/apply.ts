/** Determines the objects that `kubectl apply` would store. It sends only dry runs. */
import type { KubeClient } from '../../kube/client.ts';
import { isApiError, type ApiError } from '../../kube/errors.ts';
import { refOf, type KubeObject, type ObjectMeta } from '../../kube/object.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { ManagedFieldsTracker, type FieldManager } from '../sandbox/apply/managed-fields.ts';
import { mergeAppliedConfig } from '../sandbox/apply/merge.ts';
import { recordAt } from '../sandbox/json.ts';
import type { ServedResourceType } from '../sandbox/store/registry.ts';
import { buildApplyPatch } from './client-side-patch.ts';
import { compareObjects } from './differences.ts';
import {
  buildPatchBetween,
  describeObject,
  lastAppliedAnnotation,
  toAppliedManifest,
  validateSecret,
  type Change,
} from './manifests.ts';
import { PlanError } from './schema.ts';
import type { AppliedChange, Simulation } from './simulation.ts';

/** The API server that would receive the manifests, and the way in which the user applies them. */
export interface ApplyTarget {
  /** If omitted, the simulated API server runs the dry runs. */
  readonly client?: Pick<KubeClient, 'create' | 'apply' | 'mergePatch'>;
  /** The options of `kubectl apply --server-side`. Undefined for a client-side apply. */
  readonly serverSide: { readonly fieldManager: string; readonly force: boolean } | undefined;
}

interface ApplyInput {
  readonly served: ServedResourceType;
  readonly live: KubeObject | undefined;
  readonly manifest: KubeObject;
}

type ManagedFieldsEntry = NonNullable<ObjectMeta['managedFields']>[number];

/**
 * Sends each applied manifest to the API server as a dry run, and writes the returned object to the simulation. If the
 * API server cannot run the request, the simulated one runs it, and the result has a warning.
 *
 * @throws PlanError if a manifest is invalid, or if the API server rejects it.
 */
export async function applyDryRunResults(
  simulation: Simulation,
  changes: readonly Change[],
  target: ApplyTarget,
): Promise<{ applied: AppliedChange[]; warnings: string[] }> {
  const { client, serverSide } = target;
  const [resolved, warnings, rejections]: [Change[], string[], string[]] = [[...changes], [], []];
  for (const [index, change] of changes.entries()) {
    const input = findApplyInput(simulation, change);
    if (input === undefined) continue;
    const name = describeObject(change.object);
    const simulate = () => simulateApply(simulation, input, serverSide?.fieldManager);
    // The simulation creates the Namespace if the copy lacks it, so a patch would not match the real one.
    const isAssumed = input.live && !simulation.copy.objects.some((object) => describeObject(object) === name);
    try {
      const dryRun = isAssumed || client === undefined ? simulate() : dryRunApply({ client, serverSide }, input);
      const result = await dryRun.catch((error: unknown) => {
        if (!isApiError(error) || !isDryRunUnavailable(error, change.object)) throw error;
        warnings.push(
          `The API server could not check ${name} in a dry run, so the plan ignores admission policies and field conflicts: ${error.message}`,
        );
        return simulate();
      });
      resolved[index] = { ...change, result };
      warnings.push(...(await compareApplyModes(simulation, input, serverSide?.fieldManager)));
    } catch (error) {
      if (!isApiError(error)) throw error;
      const isConflict = error.causes.some(({ reason }) => reason === 'FieldManagerConflict');
      const advice = isConflict ? '\nIf you apply with --force-conflicts, also pass that flag to the plan.' : '';
      rejections.push(`The dry run of ${name} failed: ${error.message}${advice}`);
    }
  }
  if (rejections.length === 0) return { applied: simulation.apply(resolved), warnings };
  // The simulation performs a client-side apply of the rejected manifests. Its error lists each invalid field.
  if (serverSide === undefined) simulation.apply(resolved);
  throw new PlanError(rejections.join('\n'));
}

/** Returns undefined for other verbs, and for an object that the simulation ignores, assumes or reports as malformed. */
function findApplyInput(simulation: Simulation, { verb, object }: Change): ApplyInput | undefined {
  const { api } = simulation.world;
  const type = api.registry.byKind(object.apiVersion, object.kind);
  if (verb !== 'apply' || type === undefined || !simulation.isSupported(object)) return undefined;
  if (type.kind !== 'Namespace' && simulation.copy.unknownKinds.includes(type.kind)) return undefined;
  if (object.kind === 'Secret' && validateSecret(object).length > 0) return undefined;
  const ref = { name: object.metadata.name, ...(type.namespaced && { namespace: simulation.copy.namespace }) };
  const live = api.find(type, ref);
  return { served: api.registry.find(type), live, manifest: toAppliedManifest(object, ref, live) };
}

/** Returns true if the namespace or the CRD does not exist yet, or if the user lacks the RBAC permission. */
function isDryRunUnavailable({ reason, message }: ApiError, { kind }: KubeObject): boolean {
  if (reason !== 'Forbidden') return reason === 'NotFound';
  // RBAC and admission return the same status. The error for a Secret keeps only the text of an admission denial.
  return kind === 'Secret' ? !/ denied |exceeded quota/.test(message) : / cannot \w+ resource /.test(message);
}

/** Follows `applyOneObject` in k8s.io/kubectl/pkg/cmd/apply (Kubernetes 1.36). */
async function dryRunApply(
  { client, serverSide }: Required<ApplyTarget>,
  { served, live, manifest }: ApplyInput,
): Promise<KubeObject> {
  const { type, topology } = served;
  const dryRun = true;
  if (serverSide === undefined)
    return live
      ? client.mergePatch(type, refOf(live), buildApplyPatch(served, live, manifest), { dryRun })
      : client.create(type, manifest, { dryRun });

  const applied = await client.apply(type, manifest, { ...serverSide, dryRun });
  // kubectl then takes over the fields of a client-side apply and applies again, which removes those that the manifest
  // omits. A dry run does not store the takeover, so `kubectl diff --server-side` misses these removals.
  const { managedFields = [] } = applied.metadata;
  const previous = managedFields.filter(
    (entry) => isClientSideApply(entry) || (isHelmPatch(entry) && entry.manager === serverSide.fieldManager),
  );
  if (live === undefined || previous.length === 0) return applied;
  const ownership = new ManagedFieldsTracker(topology);
  ownership.setEntries(managedFields);
  const pruned = previous.reduce((object, entry) => ownership.merge(object, {}, entry as FieldManager, true), applied);
  const reapplied = mergeAppliedConfig(pruned, manifest, topology) as KubeObject;
  return client.mergePatch(type, refOf(live), buildPatchBetween(live, reapplied), { dryRun });
}

const isClientSideApply = ({ operation, fieldsV1 }: ManagedFieldsEntry): boolean =>
  operation === 'Update' && `f:${lastAppliedAnnotation}` in recordAt(fieldsV1, 'f:metadata', 'f:annotations');

/** Helm 3 sends a patch, but removes omitted fields as a server-side apply does. */
const isHelmPatch = ({ operation, manager = '' }: ManagedFieldsEntry): boolean =>
  operation === 'Update' && /^helm(-controller)?$/.test(manager);

/** Runs the apply as a dry run on the copy. It is a client-side apply if `fieldManager` is undefined. */
function simulateApply({ world }: Simulation, input: ApplyInput, fieldManager: string | undefined) {
  const serverSide = fieldManager === undefined ? undefined : { fieldManager, force: true };
  return dryRunApply({ client: world.client({ manager: 'kubectl' }), serverSide }, input);
}

/** Warns if the other mode of kubectl, or another tool that has applied the object, would store different fields. */
async function compareApplyModes(
  simulation: Simulation,
  input: ApplyInput,
  selected: string | undefined,
): Promise<string[]> {
  if (input.live === undefined) return [];
  const tools = (input.live.metadata.managedFields ?? [])
    .filter((entry) => (entry.operation === 'Apply' || isHelmPatch(entry)) && !entry.subresource)
    .filter(({ manager }) => manager !== getOperatorOf(simulation.kinds).name)
    // A tool that sets only labels or annotations does not apply the manifest.
    .filter(({ fieldsV1 }) => Object.keys(recordAt(fieldsV1)).some((key) => key !== 'f:metadata'))
    .map(({ manager }) => manager);
  const results = new Map<string | undefined, KubeObject>();
  for (const manager of new Set([selected, undefined, 'kubectl', ...tools])) {
    try {
      results.set(manager, await simulateApply(simulation, input, manager));
    } catch (error) {
      // A rejected apply changes nothing, so it needs no warning.
      if (!isApiError(error)) throw error;
    }
  }
  const planned = results.get(selected);
  return [...results].flatMap(([manager, result]) => {
    const paths = compareObjects(planned ?? result, result).map(({ path }) => path);
    if (paths.length === 0) return [];
    const [mode, advice] =
      manager === undefined
        ? ['A client-side apply', 'omit --server-side']
        : manager === 'kubectl'
          ? ['A server-side apply', 'use --server-side']
          : [`An apply by ${manager}`, `use --server-side --field-manager ${manager}`];
    return `${describeObject(result)}: ${mode} would give a different result for ${paths.join(', ')}. To plan that apply, ${advice}.`;
  });
}
