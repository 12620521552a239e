import type { KubeClient } from '../../../src/kube/client.ts';
import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import type { Bug } from './bug.ts';
import type { Defect } from '../fleet.ts';
import { children, scoped, sending } from './services.ts';
import { at } from '../truth.ts';

const sets = ['server', 'nb-db', 'sb-db'];

/** Mistakes that only clusters can have, and where those are. */
export const clusterBugs: readonly Bug[] = [
  {
    name: 'two members are replaced at once',
    in: /upgrade$|change$/,
    defect: sending((client) => ({
      delete: async (type, ref, options) => {
        const answer = await client.delete(type, ref, options);
        const next = ref.name.replace(/\d+$/, (ordinal) => String(Number(ordinal) - 1));
        const other =
          type === Builtin.Pod ? await client.get(type, { ...ref, name: next }).catch(() => undefined) : undefined;
        if (other !== undefined)
          await client.delete(type, other.metadata, { preconditions: { uid: other.metadata.uid ?? '' } });
        return answer;
      },
    })),
  },
  {
    name: 'a member is replaced while another is away',
    in: /upgrade|change$/,
    defect: seeing((pod) => answering(pod, true)),
  },
  {
    name: 'a member that answers by now is replaced for not having answered',
    in: /deletion is late$/,
    defect: sending((client) => ({
      delete: (type, ref, { preconditions: { uid = '' } = {}, ...options } = {}) =>
        client.delete(type, ref, { ...options, preconditions: { uid } }),
    })),
  },
  { name: 'two members leave at once', in: /shrinking$/, defect: counting((now, before) => (now < before ? 1 : now)) },
  {
    name: 'a member is taken away before it has left',
    in: /^(rabbitmq|ovnnetwork) shrinking$/,
    defect: seeing((pod) => (pod.metadata.name.endsWith('-2') ? answering(pod, false) : pod)),
  },
  {
    name: 'there are others before the first belongs to a cluster',
    in: /growth$/,
    defect: counting((now, before) => (before === 0 && now === 1 ? 3 : now)),
  },
  {
    name: 'a recreated StatefulSet has fewer replicas than the cluster has members',
    in: /larger volumes|set lost/,
    defect: counting((now, before) => (before === 0 && now === 3 ? 1 : now)),
  },
  {
    name: 'Ready is said with two of three members',
    in: /./,
    defect: children(sets, (child) => ({
      ...child,
      look: (scope) => {
        const finding = child.look(scope);
        const live = scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name: child.nameIn(scope) });
        const isOneMissing = at(live, 'spec', 'replicas') === 3 && at(live, 'status', 'readyReplicas') === 2;
        return isOneMissing ? { ...finding, is: 'ready', settled: true } : finding;
      },
    })),
  },
  {
    name: 'the volume of a member goes when it leaves',
    in: /shrinking$/,
    defect: sending((client) => ({
      apply: async (type, object, options) => {
        const before = await replicasOf(client, object);
        const made = await client.apply(type, object, options);
        const { namespace = '', name } = object.metadata;
        const claim = { namespace, name: `data-${name}-${before - 1}` };
        if (type === Builtin.StatefulSet && Number(at(object, 'spec', 'replicas')) < before) {
          const { uid = '' } = (await client.get(Builtin.PersistentVolumeClaim, claim)).metadata;
          await client.delete(Builtin.PersistentVolumeClaim, claim, { preconditions: { uid } });
        }
        return made;
      },
    })),
  },
];

function answering({ status, ...pod }: KubeObject, ready: boolean): KubeObject {
  const containerStatuses = [{ name: 'server', ready, state: { running: {} } }];
  return { ...pod, status: { ...(status as object), containerStatuses } };
}

/** StatefulSets see other Pods than there are. */
function seeing(change: (pod: KubeObject) => KubeObject): Defect {
  return scoped(sets, (scope) => ({
    ...scope,
    lookup: { ...scope.lookup, pods: (...asked) => scope.lookup.pods(...asked).map(change) },
  }));
}

/** StatefulSets are written with another number of replicas. */
function counting(change: (now: number, before: number) => number): Defect {
  return sending((client) => ({
    apply: async (type, object, options) => {
      if (type !== Builtin.StatefulSet) return client.apply(type, object, options);
      const replicas = change(Number(at(object, 'spec', 'replicas')), await replicasOf(client, object));
      return client.apply(type, { ...object, spec: { ...(object['spec'] as object), replicas } }, options);
    },
  }));
}

async function replicasOf(client: KubeClient, { kind, metadata }: KubeObject): Promise<number> {
  if (kind !== 'StatefulSet') return 0;
  const live = await client.get(Builtin.StatefulSet, metadata as never).catch(() => undefined);
  return Number(at(live, 'spec', 'replicas') ?? 0);
}
