import type { KubeClient } from '../../../src/kube/client.ts';
import { isApiError } from '../../../src/kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../src/kube/object.ts';
import { Annotation, FINALIZER } from '../../../src/machines/engine/annotations.ts';
import type { ManagedResource, Observation } from '../../../src/machines/engine/child.ts';
import type { KindDefinition, ReconcileStep } from '../../../src/machines/engine/kind.ts';
import { API_GROUP } from '../../../src/machines/engine/resource.ts';
import type { RenderContext } from '../../../src/machines/engine/scope.ts';
import type { InjectedBug } from './bug.ts';
import type { BugInjection } from '../fleet.ts';

/** Mistakes that an operator of this kind is known to make, each put in through one of its ports. */
const injections: Readonly<Record<string, BugInjection>> = {
  'Ready is said while the Deployment still rolls out': injectIntoObservations(['server', 'api'], (observation) =>
    observation.health === 'progressing' ? { ...observation, health: 'ready', completed: true } : observation,
  ),
  'Available is said while nothing answers': injectIntoObservations(['api'], (observation) => ({
    ...observation,
    available: true,
  })),
  'an outage leaves no trace': injectIntoClient((client) => ({
    replace: (type, { status, ...object }, options) => {
      const { outages: _, ...rest } = (status ?? {}) as { outages?: unknown };
      return client.replace(type, { ...object, ...(status === undefined ? {} : { status: rest }) } as never, options);
    },
  })),
  'a doubt is not told: a change counts as looked at once it is heard of': injectIntoClient((client) => {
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
  'a Secret that could not be made is made again over what is there': injectIntoClient((client) => ({
    create: async (type, object, options) => {
      try {
        return await client.create(type, object, options);
      } catch (error) {
        if (type !== Builtin.Secret || !isApiError(error, 'AlreadyExists')) throw error;
        return client.apply(type, object, options);
      }
    },
  })),
  'what is created replaces what has the name already': injectIntoClient((client) => ({
    apply: (type, { metadata: { resourceVersion: _, ...metadata }, ...rest }, options) =>
      client.apply(type, { ...rest, metadata } as never, options),
  })),
  'a deletion does not say which object it means': injectIntoClient((client) => ({
    delete: (type, ref, { preconditions: _, ...options } = {}) => client.delete(type, ref, options),
  })),
  'the owner of what is made does not control it': injectIntoClient((client) => ({
    apply: (type, object, options) => client.apply(type, withoutControllerFlag(object) as never, options),
  })),
  'every apply is sent twice': injectIntoClient((client) => ({
    apply: async (type, object, options) => {
      await client.apply(type, object, options);
      const { resourceVersion: _, ...metadata } = object.metadata;
      return client.apply(type, { ...object, metadata }, options);
    },
  })),
  'what was learned of finished Jobs is not kept': injectIntoClient((client) => ({
    mergePatch: async (type, ref, patch, options) => {
      const { metadata } = patch as { metadata?: { annotations?: Record<string, string> } };
      if (metadata?.annotations?.[Annotation.record] === undefined) {
        return client.mergePatch(type, ref, patch, options);
      }
      return (await client.get(type, ref)) as never;
    },
  })),
  'the finalizer is never taken away while the namespace goes': injectIntoClient((client) => ({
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
  'the finalizer is put back by an apply of the resource as it was last seen': injectIntoClient((client) => ({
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
  'a Job whose making was not answered is made under another name': injectIntoClient((client) => {
    // The answer to the first of them is lost.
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
  'nobody asks who leads': { election: 'nobody asks' },
  'who has led writes on when another leads': { election: 'nobody yields' },
  'the database is not dropped before the resource goes': injectIntoKinds((kind) => ({
    ...kind,
    plan: { ...kind.plan, cleanUp: [] },
  })),
  'the API is rolled out before the schema is made': injectIntoKinds((kind) =>
    swapKindSteps(kind, ['DBSynced', 'Deployed']),
  ),
  'Jobs are begun before the database is Ready': injectIntoKinds((kind) =>
    transformKindSteps(kind, (steps) => steps.map(([name, step]) => [name, { ...step, dependsOn: [] }])),
  ),
  'bootstrap is of the image: it runs again at each upgrade': injectIntoRenderContext(['bootstrap'], (scope) => ({
    ...scope,
    cr: { ...scope.cr, spec: { ...(scope.cr.spec as object), region: regionOf(scope) } },
  })),
  'a Job is deleted as soon as it has ended': injectIntoClient((client) => ({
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
  'a watch that ended is not begun again': injectIntoClient((client) => {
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
      if (type !== Builtin.Event) return client.create(type, object, options);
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

export function injectIntoClient(wrap: (client: KubeClient) => Partial<KubeClient>): BugInjection {
  return { client: (client) => ({ ...client, ...wrap(client) }) };
}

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

export function swapKindSteps(kind: KindDefinition, [first = '', second = '']: readonly string[]): KindDefinition {
  if (![first, second].every((name) => kind.stepNames.includes(name))) return kind;
  const swappedName = (name: string): string => (name === first ? second : name === second ? first : name);
  return transformKindSteps(kind, (steps) =>
    steps.map(([name]) => [swappedName(name), kind.plan.steps[swappedName(name)]!]),
  );
}

/** Children that see, or say, something else. */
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

export function injectIntoObservations(
  ids: readonly string[],
  change: (observation: Observation) => Observation,
): BugInjection {
  return injectIntoManagedResources(ids, (resource) => ({
    ...resource,
    observe: (scope) => change(resource.observe(scope)),
  }));
}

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
