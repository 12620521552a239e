import type { KubeClient } from '../../../src/kube/client.ts';
import type { KubeObject, ObjectRef, ResourceType } from '../../../src/kube/object.ts';
import { Annotation } from '../../../src/machines/engine/annotations.ts';
import type { Child } from '../../../src/machines/engine/child.ts';
import { bareKey, changedTerms, parseKey } from '../../../src/machines/engine/ledger.ts';
import { objectFor } from '../../../src/machines/engine/ownership.ts';
import { GROUP } from '../../../src/machines/engine/resource.ts';
import type { Scope } from '../../../src/machines/engine/scope.ts';
import type { Bug } from './bug.ts';
import type { Defect } from '../fleet.ts';
import { planning, sending, withSteps } from './services.ts';

/** How data was lost, or taken from others, before: each put back over what mends it. */
export const dataBugs: readonly Bug[] = [
  {
    // Wishes that come one upon the other show it best.
    name: 'a status is said to be of the newest generation, whatever it was made from',
    in: /taken back/,
    defect: {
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
          const told = {
            ...status,
            observedGeneration,
            conditions: conditions.map((one) => ({ ...one, observedGeneration })),
          };
          return client.replace(type, { ...object, metadata: newest.metadata, status: told } as never, options);
        },
      }),
    },
  },
  {
    name: 'a record is asked before the Job that is there',
    in: /taken back (while|as its)/,
    defect: everyChild((child) => {
      if (child.verb !== 'run') return child;
      const { lock: _, ...rest } = child;
      return { ...rest, look: (scope) => asRecorded(child, scope) ?? child.look(scope) };
    }),
  },
  {
    name: 'a deletion with orphan is one as any other',
    in: /deletion, Orphan, (Retain|Delete), and back$/,
    defect: watching(() => {
      const owners = new Map<string, KubeObject['metadata']['ownerReferences']>();
      return (object) => {
        const { uid = '', ownerReferences, finalizers, ...metadata } = object.metadata;
        const had = ownerReferences ?? owners.get(uid);
        owners.set(uid, had);
        const others = finalizers?.filter((name) => name !== 'orphan');
        return {
          ...object,
          metadata: { ...metadata, uid, ...(others && { finalizers: others }), ...(had && { ownerReferences: had }) },
        };
      };
    }),
  },
  {
    name: 'what bears our name is ours',
    in: /planted (?!its Deployment|its password)/,
    defect: everyChild((child) => ({
      ...child,
      look: (scope) => child.look(seeing(scope, child, (object, proof) => annotated(object, proof))),
    })),
  },
  {
    name: 'what has lost its owner is a stranger’s for ever',
    in: /restored with all|deletion, Orphan, Retain/,
    defect: everyChild((child) =>
      child.holds === 'data'
        ? child
        : { ...child, look: (scope) => child.look(seeing(scope, child, (object) => annotated(object, undefined))) },
    ),
  },
  {
    name: 'the mark of another operator is not read',
    in: /another operator/,
    defect: watching(() => (object) => {
      if (!object.apiVersion.startsWith(GROUP)) return object;
      const { [Annotation.operator]: _, ...annotations } = object.metadata.annotations ?? {};
      return { ...object, metadata: { ...object.metadata, annotations } };
    }),
  },
  {
    name: 'a resource is believed to be as it was last seen',
    in: /deletion, Orphan, (Retain|Delete), and back$/,
    defect: believing(),
  },
];

/** All children of all kinds. */
function everyChild(change: (child: Child<unknown>) => Child<unknown>): Defect {
  return planning((kind) =>
    withSteps(kind, (steps) => steps.map(([name, step]) => [name, { ...step, apply: step.apply.map(change) }])),
  );
}

/** That it has succeeded, if it ever did with what is wanted now. */
function asRecorded(child: Child<unknown>, scope: Scope<unknown>) {
  const wanted = parseKey(child.look(scope).key);
  const done = scope.record.jobs[child.id];
  if (wanted === undefined || done === undefined || changedTerms(bareKey(done), wanted).length > 0) return undefined;
  const by = { kind: 'Job', name: child.nameIn(scope) };
  const message = `Job/${by.name} has succeeded`;
  return {
    is: 'ready',
    settled: true,
    reason: 'Succeeded',
    message,
    by,
    learned: { jobs: { [child.id]: wanted } },
  } as const;
}

/** What a child sees of the object of its name that nobody controls. */
function seeing(
  scope: Scope<unknown>,
  child: Child<unknown>,
  change: (object: KubeObject, proof: string | undefined) => KubeObject,
): Scope<unknown> {
  const get = (type: ResourceType, ref: ObjectRef): KubeObject | undefined => {
    const found = scope.lookup.get(type, ref);
    const isFree = found?.metadata.ownerReferences?.some(({ controller }) => controller === true) !== true;
    if (found === undefined || type !== child.type || ref.name !== child.nameIn(scope) || !isFree) return found;
    return change(found, objectFor(scope, child, child.id).metadata.annotations?.[Annotation.proof]);
  };
  return { ...scope, lookup: { ...scope.lookup, get: get as Scope<unknown>['lookup']['get'] } };
}

function annotated(object: KubeObject, proof: string | undefined): KubeObject {
  const { [Annotation.proof]: _, ...annotations } = object.metadata.annotations ?? {};
  const all = proof === undefined ? annotations : { ...annotations, [Annotation.proof]: proof };
  return { ...object, metadata: { ...object.metadata, annotations: all } };
}

/** A client that shows other objects than there are. */
function watching(make: () => (object: KubeObject) => KubeObject): Defect {
  return sending((client) => {
    const change = make();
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
function believing(): Defect {
  return sending((client: KubeClient) => {
    const last = new Map<string, KubeObject>();
    const keyOf = (type: ResourceType, { namespace = '', name }: ObjectRef): string =>
      `${type.plural}/${namespace}/${name}`;
    return {
      get: async (type, ref, options) => {
        const known = type.group === GROUP ? last.get(keyOf(type, ref)) : undefined;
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
