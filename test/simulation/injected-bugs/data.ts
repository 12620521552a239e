import type { KubeClient } from '../../../src/kube/client.ts';
import type { KubeObject, ObjectRef, ResourceType } from '../../../src/kube/object.ts';
import { Annotation } from '../../../src/machines/engine/annotations.ts';
import type { ManagedResource } from '../../../src/machines/engine/child.ts';
import { stripInvalidationMarker, changedJobInputs, parseJobInputs } from '../../../src/machines/engine/ledger.ts';
import { buildManagedObject } from '../../../src/machines/engine/ownership.ts';
import { API_GROUP } from '../../../src/machines/engine/resource.ts';
import type { RenderContext } from '../../../src/machines/engine/scope.ts';
import type { InjectedBug } from './bug.ts';
import type { BugInjection } from '../fleet.ts';
import { injectIntoKinds, injectIntoClient, transformKindSteps } from './services.ts';

/** How data was lost, or taken from others, before: each put back over what mends it. */
export const injectedDataSafetyBugs: readonly InjectedBug[] = [
  {
    // Wishes that come one upon the other show it best.
    name: 'a status is said to be of the newest generation, whatever it was made from',
    workloadPattern: /taken back/,
    injection: {
      client: (client, clock) => ({
        ...client,
        replace: async (type, object, options) => {
          if (options?.subresource !== 'status') return client.replace(type, object, options);
          // A status is written seldom, so it takes its time: the change has to come meanwhile.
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
    name: 'a record is asked before the Job that is there',
    workloadPattern: /taken back (while|as its)/,
    injection: transformAllResources((resource) => {
      if (resource.verb !== 'run') return resource;
      const { lock: _, ...rest } = resource;
      return { ...rest, observe: (scope) => observationFromCheckpoint(resource, scope) ?? resource.observe(scope) };
    }),
  },
  {
    name: 'a deletion with orphan is one as any other',
    workloadPattern: /deletion, Orphan, (Retain|Delete), and back$/,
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
    name: 'what bears our name is ours',
    workloadPattern: /planted (?!its Deployment|its password)/,
    injection: transformAllResources((resource) => ({
      ...resource,
      observe: (scope) =>
        resource.observe(
          withTransformedObject(scope, resource, (object, signature) => withSignature(object, signature)),
        ),
    })),
  },
  {
    name: 'what has lost its owner is a stranger’s for ever',
    workloadPattern: /restored with all|deletion, Orphan, Retain/,
    injection: transformAllResources((resource) =>
      resource.holds === 'data'
        ? resource
        : {
            ...resource,
            observe: (scope) =>
              resource.observe(withTransformedObject(scope, resource, (object) => withSignature(object, undefined))),
          },
    ),
  },
  {
    name: 'the mark of another operator is not read',
    workloadPattern: /another operator/,
    injection: transformReads(() => (object) => {
      if (!object.apiVersion.startsWith(API_GROUP)) return object;
      const { [Annotation.operator]: _, ...annotations } = object.metadata.annotations ?? {};
      return { ...object, metadata: { ...object.metadata, annotations } };
    }),
  },
  {
    name: 'a resource is believed to be as it was last seen',
    workloadPattern: /deletion, Orphan, (Retain|Delete), and back$/,
    injection: serveGetsFromWatch(),
  },
];

/** All children of all kinds. */
function transformAllResources(change: (resource: ManagedResource<unknown>) => ManagedResource<unknown>): BugInjection {
  return injectIntoKinds((kind) =>
    transformKindSteps(kind, (steps) =>
      steps.map(([name, step]) => [name, { ...step, resources: step.resources.map(change) }]),
    ),
  );
}

/** That it has succeeded, if it ever did with what is wanted now. */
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

/** What a child sees of the object of its name that nobody controls. */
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
    return change(found, buildManagedObject(scope, resource, resource.id).metadata.annotations?.[Annotation.proof]);
  };
  return { ...scope, lookup: { ...scope.lookup, get: get as RenderContext<unknown>['lookup']['get'] } };
}

function withSignature(object: KubeObject, signature: string | undefined): KubeObject {
  const { [Annotation.proof]: _, ...annotations } = object.metadata.annotations ?? {};
  const all = signature === undefined ? annotations : { ...annotations, [Annotation.proof]: signature };
  return { ...object, metadata: { ...object.metadata, annotations: all } };
}

/** A client that shows other objects than there are. */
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

/** Who asks again for a resource is told what its watch has shown. */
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
