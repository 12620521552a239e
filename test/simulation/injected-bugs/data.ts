import type { KubeClient } from '../../../src/kube/client.ts';
import type { KubeObject, ObjectRef, ResourceType } from '../../../src/kube/object.ts';
import type { ManagedResource } from '../../../src/machines/engine/managed-resource.ts';
import { stripInvalidationMarker, changedJobInputs, parseJobInputs } from '../../../src/machines/engine/checkpoint.ts';
import { buildManagedObject } from '../../../src/machines/engine/ownership.ts';
import type { RenderContext } from '../../../src/machines/engine/render-context.ts';
import type { InjectedBug } from './bug.ts';
import type { BugInjection } from '../operator-replicas.ts';
import { injectIntoKinds, injectIntoClient, transformKindSteps } from './services.ts';
import { Annotation, API_GROUP } from '../../../src/machines/openstack/operator.ts';

/**
 * Deliberate operator bugs that the `data` simulation scenarios must detect. Each one reintroduces a fixed bug that
 * lost data or took over unowned objects.
 */
export const injectedDataSafetyBugs: readonly InjectedBug[] = [
  {
    // This bug is tested with the scenarios that revert a change, because spec changes in quick succession expose it
    // best.
    name: 'a status claims the newest generation although it was computed from an older one',
    workloadPattern: /reverted/,
    injection: {
      client: (client, clock) => ({
        ...client,
        replace: async (type, object, options) => {
          if (options?.subresource !== 'status') return client.replace(type, object, options);
          // Delays the status write by 3 s, so that a spec change can arrive during the write. Without the delay, this
          // race is too rare.
          await new Promise<void>((resolve) => void clock.after(3_000, resolve));
          const newest = await client.get(type, object.metadata);
          if (newest.metadata.uid !== object.metadata.uid) return client.replace(type, object, options);
          const { generation: observedGeneration } = newest.metadata;
          const { conditions = [], ...status } = object['status'] as { conditions?: object[] };
          const updatedStatus = {
            ...status,
            observedGeneration,
            conditions: conditions.map((condition) => ({ ...condition, observedGeneration })),
          };
          return client.replace(
            type,
            { ...object, metadata: newest.metadata, status: updatedStatus } as never,
            options,
          );
        },
      }),
    },
  },
  {
    name: 'the checkpoint takes precedence over the existing Job',
    workloadPattern: /reverted (while|after its)/,
    injection: transformAllResources((resource) => {
      if (resource.verb !== 'run') return resource;
      const { lock: _, ...rest } = resource;
      return { ...rest, observe: (scope) => observationFromCheckpoint(resource, scope) ?? resource.observe(scope) };
    }),
  },
  {
    name: 'an orphan deletion is treated as a normal deletion',
    workloadPattern: /deletion, Orphan, (Retain|Delete), then recreation$/,
    injection: transformReads(() => {
      const owners = new Map<string, KubeObject['metadata']['ownerReferences']>();
      return (object) => {
        const { uid = '', ownerReferences, finalizers, ...metadata } = object.metadata;
        const knownOwners = ownerReferences ?? owners.get(uid);
        owners.set(uid, knownOwners);
        const others = finalizers?.filter((name) => name !== 'orphan');
        return {
          ...object,
          metadata: {
            ...metadata,
            uid,
            ...(others && { finalizers: others }),
            ...(knownOwners && { ownerReferences: knownOwners }),
          },
        };
      };
    }),
  },
  {
    name: 'any object with the expected name is treated as owned',
    workloadPattern: /name conflict on (?!its Deployment|its password)/,
    injection: transformAllResources((resource) => ({
      ...resource,
      observe: (scope) =>
        resource.observe(
          withTransformedObject(scope, resource, (object, signature) => withSignature(object, signature)),
        ),
    })),
  },
  {
    name: 'an object that lost its owner reference is never re-adopted',
    workloadPattern: /restored with all|deletion, Orphan, Retain/,
    injection: transformAllResources((resource) =>
      resource.retain
        ? resource
        : {
            ...resource,
            observe: (scope) =>
              resource.observe(withTransformedObject(scope, resource, (object) => withSignature(object, undefined))),
          },
    ),
  },
  {
    name: 'the annotation of another operator is ignored',
    workloadPattern: /another operator/,
    injection: transformReads(() => (object) => {
      if (!object.apiVersion.startsWith(API_GROUP)) return object;
      const { [Annotation.operator]: _, ...annotations } = object.metadata.annotations ?? {};
      return { ...object, metadata: { ...object.metadata, annotations } };
    }),
  },
  {
    name: 'a live read of a custom resource returns the cached object',
    workloadPattern: /deletion, Orphan, (Retain|Delete), then recreation$/,
    injection: serveGetsFromWatch(),
  },
];

/**
 * Returns a bug injection that applies `change` to all managed resources of all kinds. A managed resource defines one
 * object that the operator creates.
 */
function transformAllResources(change: (resource: ManagedResource<unknown>) => ManagedResource<unknown>): BugInjection {
  return injectIntoKinds((kind) =>
    transformKindSteps(kind, (steps) =>
      steps.map(([name, step]) => [name, { ...step, resources: step.resources.map(change) }]),
    ),
  );
}

/**
 * Reports a Job as succeeded if the checkpoint lists a run with the desired inputs. Otherwise returns undefined. The
 * checkpoint is the operator's persisted record of completed Jobs.
 */
function observationFromCheckpoint(resource: ManagedResource<unknown>, scope: RenderContext<unknown>) {
  const desiredInputs = parseJobInputs(resource.observe(scope).jobInputs);
  const recordedInputs = scope.checkpoint.jobs[resource.id];
  if (
    desiredInputs === undefined ||
    recordedInputs === undefined ||
    changedJobInputs(stripInvalidationMarker(recordedInputs), desiredInputs).length > 0
  )
    return undefined;
  const involvedObject = { kind: 'Job', name: resource.name(scope) };
  const message = `Job/${involvedObject.name} has succeeded`;
  return {
    health: 'ready',
    completed: true,
    reason: 'Succeeded',
    message,
    involvedObject,
    checkpointPatch: { jobs: { [resource.id]: desiredInputs } },
  } as const;
}

/**
 * Returns a copy of `scope` whose cache returns an altered object. `resource` selects the object, and `change` alters
 * it. Objects with a controller owner reference stay unchanged.
 */
function withTransformedObject(
  scope: RenderContext<unknown>,
  resource: ManagedResource<unknown>,
  change: (object: KubeObject, signature: string | undefined) => KubeObject,
): RenderContext<unknown> {
  const get = (type: ResourceType, ref: ObjectRef): KubeObject | undefined => {
    const found = scope.lookup.get(type, ref);
    const hasNoController = found?.metadata.ownerReferences?.some(({ controller }) => controller === true) !== true;
    if (found === undefined || type !== resource.type || ref.name !== resource.name(scope) || !hasNoController)
      return found;
    return change(found, buildManagedObject(scope, resource, resource.id).metadata.annotations?.[Annotation.signature]);
  };
  return { ...scope, lookup: { ...scope.lookup, get: get as RenderContext<unknown>['lookup']['get'] } };
}

function withSignature(object: KubeObject, signature: string | undefined): KubeObject {
  const { [Annotation.signature]: _, ...annotations } = object.metadata.annotations ?? {};
  const all = signature === undefined ? annotations : { ...annotations, [Annotation.signature]: signature };
  return { ...object, metadata: { ...object.metadata, annotations: all } };
}

/** Transforms every object that the client returns from get, list and watch. */
function transformReads(createTransform: () => (object: KubeObject) => KubeObject): BugInjection {
  return injectIntoClient((client) => {
    const change = createTransform();
    return {
      get: async (type, ref, options) => change(await client.get(type, ref, options)) as never,
      list: async (type, options) => {
        const found = await client.list(type, options);
        return { ...found, items: found.items.map(change) } as never;
      },
      watch: async function* (type, options) {
        for await (const event of client.watch(type, options))
          yield (event.type === 'BOOKMARK' ? event : { ...event, object: change(event.object) }) as never;
      },
    };
  });
}

/**
 * Returns a bug injection that makes `get` return stale custom resources. `get` returns the last watched version
 * instead of the live object.
 */
function serveGetsFromWatch(): BugInjection {
  return injectIntoClient((client: KubeClient) => {
    const last = new Map<string, KubeObject>();
    const keyOf = (type: ResourceType, { namespace = '', name }: ObjectRef): string =>
      `${type.plural}/${namespace}/${name}`;
    return {
      get: async (type, ref, options) => {
        const known = type.group === API_GROUP ? last.get(keyOf(type, ref)) : undefined;
        return (known ?? (await client.get(type, ref, options))) as never;
      },
      watch: async function* (type, options) {
        for await (const event of client.watch(type, options)) {
          if (event.type !== 'BOOKMARK') last.set(keyOf(type, event.object.metadata), event.object);
          yield event as never;
        }
      },
    };
  });
}
