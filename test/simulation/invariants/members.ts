import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { StoreEvent } from '../../../src/sandbox/store/store.ts';
import {
  at,
  find,
  hasCondition,
  isTerminating,
  kindOf,
  knownMs,
  nameOf,
  secretText,
  type Check,
  type Truth,
} from '../truth.ts';

/** Who leaves its cluster by itself, before its Pod is taken away. */
const leaving: readonly string[] = ['RabbitMQ', 'OVNNetwork'];

interface Member {
  /** When it answered first. */
  readonly since: number;
  /** Since when it does not answer; `isOurs`: the operator has taken it away, or had it taken away. */
  readonly away?: { readonly since: number; readonly isOurs: boolean };
}

/** I17: a cluster is never asked to do without two members, nor to forget more of them than have left. */
export function members(truth: Truth): Check {
  /** Set → ordinal → one that has answered since it was made. */
  const known = new Map<string, Map<number, Member>>();
  /** Set, or Secret → how many members it last spoke of. */
  const counts = new Map<string, number>();
  const isLong = (since: number): boolean => truth.clock.now() - since > knownMs;

  /** Whether an object is of a cluster that is to go on. */
  function isOfCluster(object: KubeObject): boolean {
    const { namespace = '', labels } = object.metadata;
    const kind = kindOf(truth, object);
    const cr = kind && find(truth, kind.type, namespace, labels?.[Label.instance] ?? '');
    const isOne = ['galeraEnabled', 'clusterEnabled', 'enableRaftClustering'].some((field) => at(cr, 'spec', field));
    return isOne && cr?.metadata.deletionTimestamp === undefined && !isTerminating(truth, namespace);
  }

  /** One of those below `count`, but for `ordinal`, of which the operator knows that it is away. */
  function missing(set: string, count: number, ordinal: number): string | undefined {
    const found = [...(known.get(set) ?? [])].find(
      ([other, { away }]) => other !== ordinal && other < count && away && (away.isOurs || isLong(away.since)),
    );
    return found && `${set}-${found[0]} is away`;
  }

  function pod({ type, object }: StoreEvent): void {
    const [, set = '', digits] = /^(.*)-(\d+)$/.exec(object.metadata.name) ?? [];
    const { namespace = '' } = object.metadata;
    const ordinal = Number(digits);
    const of = known.get(set) ?? new Map<number, Member>();
    known.set(set, of);
    const live = find(truth, Builtin.StatefulSet, namespace, set);
    const count = Number(at(live, 'spec', 'replicas') ?? Infinity);
    const first = find(truth, Builtin.Pod, namespace, `${set}-0`);
    if (type === 'ADDED' && ordinal > 0 && first !== undefined && !isMember(first))
      truth.breach('I17', `${nameOf(object)} is made before ${nameOf(first)}, which was alone, belongs to a cluster`);
    const answersNow = type !== 'DELETED' && answers(object);
    const member = of.get(ordinal);
    if (answersNow) of.set(ordinal, { since: member?.since ?? truth.clock.now() });
    else if (member !== undefined && member.away === undefined) {
      const isTaken = type === 'DELETED' || object.metadata.deletionTimestamp !== undefined;
      // Those of a set that a person has deleted go with it.
      const isOurs = isTaken && !truth.isPerson() && live !== undefined && live.metadata.uid === ownerOf(object);
      const other = isOurs ? missing(set, count, ordinal) : undefined;
      if (other !== undefined) truth.breach('I17', `${nameOf(object)} is taken away while ${other}`);
      of.set(ordinal, { ...member, away: { since: truth.clock.now(), isOurs } });
    }
    if (type === 'DELETED' && ordinal >= count) of.delete(ordinal);
  }

  /** How many members there are to be is another number now. */
  function counted(object: KubeObject, set: string, now: number): void {
    const key = `${object.kind}/${set}`;
    const before = counts.get(key) ?? 0;
    counts.set(key, now);
    if (now >= before || now === 0) return;
    // A count that follows the StatefulSet removes no member.
    const { namespace = '' } = object.metadata;
    if (
      object.kind === 'Secret' &&
      now >= Number(at(find(truth, Builtin.StatefulSet, namespace, set), 'spec', 'replicas'))
    )
      return;
    const say = (what: string): void =>
      truth.breach('I17', `${nameOf(object)} says ${now} instead of ${before}, ${what}`);
    const gone = [...(known.get(set) ?? [])].filter(([ordinal, { since }]) => ordinal >= now && isLong(since));
    if (gone.length > 1) say('and one at a time may leave');
    const other = missing(set, now, before - 1);
    if (other !== undefined) say(`while ${other}`);
    const leaves = object.kind === 'StatefulSet' && leaving.includes(kindOf(truth, object)?.declaration.kind ?? '');
    const staying = leaves ? gone.find(([, { away }]) => away === undefined) : undefined;
    if (staying !== undefined) say(`and ${set}-${staying[0]} has not left`);
  }

  return {
    changed: (event) => {
      const { type, object } = event;
      const { name } = object.metadata;
      if (truth.kinds.some(({ declaration }) => declaration.kind === object.kind) && type === 'DELETED') {
        for (const all of [known, counts]) for (const key of all.keys()) if (key.includes(name)) all.delete(key);
      } else if (!['Pod', 'StatefulSet', 'Secret'].includes(object.kind) || !isOfCluster(object)) return;
      else if (object.kind === 'Pod') pod(event);
      else if (type === 'DELETED') return;
      else if (object.kind === 'StatefulSet') counted(object, name, Number(at(object, 'spec', 'replicas')));
      else if (name.endsWith('-members'))
        counted(object, name.slice(0, -'-members'.length), Number(secretText(object, 'count')));
    },
  };
}

/** It is there, ready, and not to end. */
export function answers(pod: KubeObject | undefined): boolean {
  return pod !== undefined && hasCondition(pod, 'Ready') && pod.metadata.deletionTimestamp === undefined;
}

function ownerOf({ metadata: { ownerReferences = [] } }: KubeObject): string | undefined {
  return ownerReferences.find(({ controller }) => controller === true)?.uid;
}

/** It reads how many they are. */
function isMember(pod: KubeObject): boolean {
  const volumes = (at(pod, 'spec', 'volumes') ?? []) as { secret?: { secretName: string } }[];
  return volumes.some(({ secret }) => secret?.secretName.endsWith('-members') === true);
}
