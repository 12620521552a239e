import type { KubeClient } from '../../../src/kube/client.ts';
import { isApiError } from '../../../src/kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../src/kube/object.ts';
import type { ManagedResource, ResourceObservation } from '../../../src/machines/engine/managed-resource.ts';
import type { KindDefinition, ReconcileStep } from '../../../src/machines/engine/kind.ts';
import type { RenderContext } from '../../../src/machines/engine/render-context.ts';
import type { InjectedBug } from './bug.ts';
import type { BugInjection } from '../operator-replicas.ts';
import { Annotation, FINALIZER, API_GROUP } from '../../../src/machines/openstack/operator.ts';

/** Common operator bugs, by name. The `services` simulation scenarios must detect each one when it is injected. */
const injections: Readonly<Record<string, BugInjection>> = {
  'Ready is reported while the Deployment is still rolling out': injectIntoObservations(
    ['server', 'api'],
    (observation) =>
      observation.health === 'progressing' ? { ...observation, health: 'ready', completed: true } : observation,
  ),
  'Available is reported while no Pod is ready': injectIntoObservations(['api'], (observation) => ({
    ...observation,
    available: true,
  })),
  'an outage is not recorded in the status': injectIntoClient((client) => ({
    replace: (type, { status, ...object }, options) => {
      const { incident: _, ...rest } = (status ?? {}) as { incident?: unknown };
      return client.replace(type, { ...object, ...(status === undefined ? {} : { status: rest }) } as never, options);
    },
  })),
  'downtime is missing from the history': injectIntoClient((client) => ({
    replace: (type, object, options) => {
      const status = object['status'] as { run?: object; incident?: { disruptions: object[] } } | undefined;
      const disruptions = status?.incident?.disruptions.map((period) => ({ ...period, available: true }));
      const incident = status?.incident && { incident: { ...status.incident, disruptions } };
      const changed = status?.run && { status: { ...status, ...incident, run: { ...status.run, disruptions: [] } } };
      return client.replace(type, { ...object, ...changed }, options);
    },
  })),
  'observedGeneration is updated before the change is reconciled': injectIntoClient((client) => {
    let isLeader = false;
    return {
      replace: (type, object, options) => {
        isLeader = true;
        return client.replace(type, object, options);
      },
      watch: async function* (type, options) {
        for await (const event of client.watch(type, options)) {
          if (isLeader && type.group === API_GROUP && event.type === 'MODIFIED')
            await markGenerationObserved(client, type, event.object);
          yield event as never;
        }
      },
    };
  }),
  'an existing Secret is overwritten after AlreadyExists': injectIntoClient((client) => ({
    create: async (type, object, options) => {
      try {
        return await client.create(type, object, options);
      } catch (error) {
        if (type !== Builtin.Secret || !isApiError(error, 'AlreadyExists')) throw error;
        return client.apply(type, object, options);
      }
    },
  })),
  'creating an object overwrites an existing object with the same name': injectIntoClient((client) => ({
    apply: (type, { metadata: { resourceVersion: _, ...metadata }, ...rest }, options) =>
      client.apply(type, { ...rest, metadata } as never, options),
  })),
  'a delete request has no UID precondition': injectIntoClient((client) => ({
    delete: (type, ref, { preconditions: _, ...options } = {}) => client.delete(type, ref, options),
  })),
  'owner references are not controller references': injectIntoClient((client) => ({
    apply: (type, object, options) => client.apply(type, withoutControllerFlag(object) as never, options),
  })),
  'every apply is sent twice': injectIntoClient((client) => ({
    apply: async (type, object, options) => {
      await client.apply(type, object, options);
      const { resourceVersion: _, ...metadata } = object.metadata;
      return client.apply(type, { ...object, metadata }, options);
    },
  })),
  'the checkpoint of finished Jobs is not saved': injectIntoClient((client) => ({
    mergePatch: async (type, ref, patch, options) => {
      const { metadata } = patch as { metadata?: { annotations?: Record<string, string> } };
      if (metadata?.annotations?.[Annotation.record] === undefined) {
        return client.mergePatch(type, ref, patch, options);
      }
      return (await client.get(type, ref)) as never;
    },
  })),
  'the finalizer is not removed in a terminating namespace': injectIntoClient((client) => ({
    mergePatch: async (type, ref, patch, options) => {
      const { metadata } = patch as { metadata?: { finalizers?: string[] } };
      const removesFinalizer = metadata?.finalizers?.includes(FINALIZER) === false;
      const namespace = removesFinalizer
        ? await client.get(Builtin.Namespace, { name: ref.namespace ?? '' })
        : undefined;
      if (namespace?.metadata.deletionTimestamp === undefined) return client.mergePatch(type, ref, patch, options);
      return (await client.get(type, ref)) as never;
    },
  })),
  'an apply of the stale resource adds the finalizer again': injectIntoClient((client) => ({
    mergePatch: async (type, ref, patch, options) => {
      const { metadata } = patch as { metadata?: { finalizers?: string[] } };
      if (metadata?.finalizers?.includes(FINALIZER) !== false) return client.mergePatch(type, ref, patch, options);
      const lastSeen = await client.get(type, ref);
      await client.mergePatch(type, ref, patch, options);
      return (await client.apply(type, {
        ...lastSeen,
        metadata: { name: ref.name, namespace: ref.namespace ?? '', finalizers: [FINALIZER] },
      })) as never;
    },
  })),
  'a Job is created again under another name after a lost response': injectIntoClient((client) => {
    // Act as if the response to the first Job creation was lost.
    let isLost = false;
    return {
      apply: async (type, object, options) => {
        const applied = await client.apply(type, object, options);
        const { resourceVersion, ...metadata } = object.metadata;
        if (isLost || type !== Builtin.Job || resourceVersion !== '1') return applied;
        isLost = true;
        return client.create(type, { ...object, metadata: { ...metadata, name: `${metadata.name}-again` } }, options);
      },
    };
  }),
  'every process acts as the leader': { election: 'skip election' },
  'a former leader keeps writing': { election: 'never step down' },
  'the database is not dropped when the resource is deleted': injectIntoKinds((kind) => ({
    ...kind,
    plan: { ...kind.plan, cleanUp: [] },
  })),
  'the API is rolled out before the schema is created': injectIntoKinds((kind) =>
    swapKindSteps(kind, ['DBSynced', 'Deployed']),
  ),
  'Jobs start before the database is Ready': injectIntoKinds((kind) =>
    transformKindSteps(kind, (steps) => steps.map(([name, step]) => [name, { ...step, dependsOn: [] }])),
  ),
  'the bootstrap Job reruns on every image change': injectIntoRenderContext(['bootstrap'], (scope) => ({
    ...scope,
    cr: { ...scope.cr, spec: Object.assign({ ...scope.cr.spec }, { region: regionOf(scope) }) },
  })),
  'a Job is deleted as soon as it completes': injectIntoClient((client) => ({
    watch: async function* (type, options) {
      for await (const event of client.watch(type, options)) {
        yield event as never;
        if (type !== Builtin.Job || event.type === 'BOOKMARK' || !isComplete(event.object)) continue;
        const { uid = '' } = event.object.metadata;
        void client
          .delete(type, event.object.metadata, { preconditions: { uid }, propagationPolicy: 'Background' })
          .catch(() => undefined);
      }
    },
  })),
  'a closed watch is not restarted': injectIntoClient((client) => {
    const closedWatches = new Set<ResourceType>();
    return {
      watch: async function* (type, options) {
        if (closedWatches.has(type)) await new Promise(() => {});
        try {
          for await (const event of client.watch(type, options)) yield event as never;
        } finally {
          closedWatches.add(type);
        }
      },
      list: async (type, options) => {
        if (closedWatches.has(type)) await new Promise(() => {});
        return client.list(type, options);
      },
    };
  }),
  'a password is in the text of an Event': injectIntoClient((client) => ({
    create: async (type, object, options) => {
      if (type.kind !== Builtin.Event.kind) return client.create(type, object, options);
      const secrets = await client.list(Builtin.Secret, { namespace: object.metadata.namespace ?? '' });
      const [data = {}] = secrets.items.map((secret) => (secret['data'] ?? {}) as Record<string, string>);
      const [value = ''] = Object.values(data);
      return client.create(type, { ...object, note: Buffer.from(value, 'base64').toString() }, options);
    },
  })),
};

export const injectedServiceBugs: readonly InjectedBug[] = Object.entries(injections).map(([name, injection]) => ({
  name,
  injection,
}));

async function markGenerationObserved(client: KubeClient, type: ResourceType, cr: KubeObject): Promise<void> {
  const { conditions } = (cr['status'] ?? {}) as { conditions?: readonly { observedGeneration?: number }[] };
  const { generation: observedGeneration, namespace = '', name } = cr.metadata;
  if (conditions === undefined || conditions.every((condition) => condition.observedGeneration === observedGeneration))
    return;
  const status = {
    observedGeneration,
    conditions: conditions.map((condition) => ({ ...condition, observedGeneration })),
  };
  await client.mergePatch(type, { namespace, name }, { status }, { subresource: 'status' }).catch(() => undefined);
}

/** Returns an injection that overrides some methods of the operator's API client. */
export function injectIntoClient(wrap: (client: KubeClient) => Partial<KubeClient>): BugInjection {
  return { client: (client) => ({ ...client, ...wrap(client) }) };
}

/** Returns an injection that transforms every kind definition. */
export function injectIntoKinds(change: (kind: KindDefinition) => KindDefinition): BugInjection {
  return { kinds: (kinds) => kinds.map(change) };
}

type Steps = [string, ReconcileStep<unknown>][];

export function transformKindSteps(kind: KindDefinition, change: (steps: Steps) => Steps): KindDefinition {
  const steps = change(Object.entries(kind.plan.steps));
  return {
    ...kind,
    plan: { ...kind.plan, steps: Object.fromEntries(steps) },
    stepNames: steps.map(([name]) => name),
    managedResources: steps.flatMap(([, { resources }]) => resources),
  };
}

/**
 * Returns a copy of a kind definition in which two provisioning steps have swapped places. A kind that lacks either
 * step is returned unchanged.
 */
export function swapKindSteps(kind: KindDefinition, [first = '', second = '']: readonly string[]): KindDefinition {
  if (![first, second].every((name) => kind.stepNames.includes(name))) return kind;
  const swappedName = (name: string): string => (name === first ? second : name === second ? first : name);
  return transformKindSteps(kind, (steps) =>
    steps.map(([name]) => [swappedName(name), kind.plan.steps[swappedName(name)]!]),
  );
}

/**
 * Returns a bug injection that applies `change` to the managed resources in `ids`. A managed resource defines one
 * object that the operator creates.
 */
export function injectIntoManagedResources(
  ids: readonly string[],
  change: (resource: ManagedResource<unknown>) => ManagedResource<unknown>,
): BugInjection {
  return injectIntoKinds((kind) =>
    transformKindSteps(kind, (steps) =>
      steps.map(([name, step]) => [
        name,
        {
          ...step,
          resources: step.resources.map((resource) => (ids.includes(resource.id) ? change(resource) : resource)),
        },
      ]),
    ),
  );
}

/**
 * Returns a bug injection that makes the operator observe a wrong state for some objects. `ids` selects the objects,
 * and `change` transforms each observation.
 */
export function injectIntoObservations(
  ids: readonly string[],
  change: (observation: ResourceObservation) => ResourceObservation,
): BugInjection {
  return injectIntoManagedResources(ids, (resource) => ({
    ...resource,
    observe: (scope) => change(resource.observe(scope)),
  }));
}

/**
 * Returns a bug injection that alters the `RenderContext` (spec, cache and other inputs) for the objects in `ids`. The
 * operator determines an object's state from that context.
 */
export function injectIntoRenderContext(
  ids: readonly string[],
  change: (scope: RenderContext<unknown>) => RenderContext<unknown>,
): BugInjection {
  return injectIntoManagedResources(ids, (resource) => ({
    ...resource,
    observe: (scope) => resource.observe(change(scope)),
  }));
}

function regionOf({ cr }: RenderContext<unknown>): string {
  const { image, region } = cr.spec as { image?: string; region: string };
  return image === undefined ? region : `${region}-${image.split(':').at(-1)}`;
}

function withoutControllerFlag(object: KubeObject): KubeObject {
  const ownerReferences = object.metadata.ownerReferences?.map((owner) => ({ ...owner, controller: false }));
  return ownerReferences === undefined ? object : { ...object, metadata: { ...object.metadata, ownerReferences } };
}

function isComplete(object: KubeObject): boolean {
  const { conditions = [] } = (object['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
  return conditions.some(({ type, status }) => type === 'Complete' && status === 'True');
}
