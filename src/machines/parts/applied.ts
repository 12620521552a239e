import { differentPaths, firstDifference } from '../../kube/difference.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { Annotation, keptByOthers } from '../engine/annotations.ts';
import type { Child, ChildVerb, Due, Files, Finding, Reads, UpdateCause } from '../engine/child.ts';
import { mirrorHint } from '../engine/images.ts';
import { isSameTerm } from '../engine/ledger.ts';
import { conflictWith } from '../engine/ownership.ts';
import { childName, type Scope } from '../engine/scope.ts';
import { deletionOf } from './deletion-of.ts';
import { additionsIn, broughtBack, restored, type Complete } from './restored.ts';

/** What a child looks like when all is well, and how its live object is judged. */
export interface Applied<Spec> {
  readonly id: string;
  /** `<cr>-<suffix>`; the id unless said otherwise. */
  readonly suffix?: string;
  readonly type: ResourceType;
  readonly verb?: ChildVerb;
  readonly holds?: 'data' | 'nothing';
  /** The object without status, or why it cannot be said yet. */
  readonly want: (scope: Scope<Spec>, self: Child<Spec>) => Want;
  /** The whole spec, with every default, where others may add nothing; undefined: that cannot be said of this live one. */
  readonly complete?: Complete;
  /** How well the live object does; its existence is enough where this is absent. */
  readonly judge?: (scope: Scope<Spec>, live: KubeObject, want: Wanted) => Judgement;
}

export interface Wanted {
  readonly object: KubeObject;
  readonly files?: Files;
  readonly reads?: Reads;
  /** The digest of `files` and the Secrets in them: their content is not in `object`. */
  readonly source?: string;
  /** Annotations for other programs: written with any change that is ours, and not looked at afterwards. */
  readonly told?: Readonly<Record<string, string>> | undefined;
}

export type Want = Wanted | { readonly blocked: Reason } | Unknown;

type Reason = Omit<Finding, 'is' | 'settled' | 'due'>;

/** Why it cannot be said now what is wanted. */
export interface Unknown {
  readonly unknown: Reason;
}

export type Judgement = Pick<Finding, 'is' | 'settled' | 'reason' | 'message'> &
  Partial<Omit<Finding, 'is' | 'settled' | 'reason' | 'message'>> & {
    /** Something is not as wanted that a comparison of the objects cannot see. */
    readonly differs?: string;
  };

/** A child kept by server-side apply: created when absent, brought back when it differs, never taken from a stranger. */
export function applied<Spec>(part: Applied<Spec>): Child<Spec> {
  const child: Child<Spec> = {
    id: part.id,
    type: part.type,
    verb: part.verb ?? 'apply',
    holds: part.holds ?? 'nothing',
    nameIn: (scope) => childName(scope, part.suffix ?? part.id),
    look: (scope) => look(scope, part, child),
  };
  return child;
}

function look<Spec>(scope: Scope<Spec>, part: Applied<Spec>, child: Child<Spec>): Finding {
  const name = child.nameIn(scope);
  const by = { kind: part.type.kind, name };
  if (part.type.isOptional === true && !scope.lookup.isServed(part.type)) return unknownKind(part.type, by, scope.now);
  const want = part.want(scope, child);
  const live = scope.lookup.get(part.type, { namespace: scope.namespace, name });
  // What is there stays as it is while nobody can say whether it should be otherwise.
  if ('unknown' in want) return { ...want.unknown, is: 'blocked', settled: live !== undefined };
  if ('blocked' in want) return { ...want.blocked, is: 'blocked', settled: false };
  const object = marked(scope, want);
  const written = telling(object, want.told);
  const files = want.files === undefined ? {} : { files: want.files, reads: want.reads ?? {} };
  if (live === undefined) {
    return {
      is: 'absent',
      settled: false,
      reason: 'Absent',
      message: `${by.kind}/${name} does not exist yet`,
      by,
      due: { verb: 'create', type: part.type, object: written, again: part.id in scope.record.completed, ...files },
    };
  }
  if (live.metadata.deletionTimestamp !== undefined) {
    return { is: 'absent', settled: false, reason: 'Terminating', message: `${by.kind}/${name} is being deleted`, by };
  }
  const conflict = conflictWith(scope, child, live, object);
  if (conflict !== undefined) return conflict;
  const { differs, ...judged } = judgementOf(scope, part, live, { ...want, object });
  // What an earlier wish has left goes with the apply.
  const isLast = isLastApplied(live, { object });
  const additions = isLast ? additionsIn(live, object, part.complete) : undefined;
  const restoration = additions === undefined ? {} : restored(scope, part.type, live, additions);
  if (restoration.due !== undefined) return { by, ...judged, ...restoration };
  // The patch for the additions is backing off. Changes that it does not cover are reverted independently.
  const changed = additions === undefined ? knownDifference(live, object) : differenceIn(additions.patched, object);
  const difference = changed ?? (differs === undefined ? undefined : { why: differs, fields: ['data'] });
  if (difference === undefined || judged.due !== undefined) return { by, ...judged, ...restoration };
  const uid = live.metadata.uid ?? '';
  if (live['immutable'] === true) {
    const because = `${difference.why}. The object has immutable: true and cannot be updated, so the operator deletes and recreates it`;
    return { by, ...judged, due: deletionOf(part.type, live, 'Background', because) };
  }
  const due: Due = { verb: 'apply', type: part.type, object: written, uid, ...difference, ...files };
  // mutation-site: existing-object-not-updated
  if (!isLast) return { by, ...judged, due };
  const repair = broughtBack(scope, live, due, mirrorHint(scope, object, live));
  const wakeAt = Math.min(restoration.wakeAt ?? Infinity, repair.wakeAt ?? Infinity);
  return { by, ...judged, ...restoration, ...repair, ...(wakeAt === Infinity ? {} : { wakeAt }) };
}

/** It may be installed at any time, and nothing else tells of it. */
function unknownKind({ kind, group, version }: ResourceType, by: Finding['by'], now: number): Finding {
  const message = `The CRD for ${kind} (${group}/${version}) is not installed in the cluster`;
  return { is: 'blocked', settled: false, reason: 'CRDNotInstalled', message, by, stalled: true, wakeAt: now + 30_000 };
}

function judgementOf<Spec>(scope: Scope<Spec>, part: Applied<Spec>, live: KubeObject, want: Wanted): Judgement {
  if (part.judge !== undefined) return part.judge(scope, live, want);
  return { is: 'ready', settled: true, reason: 'Exists', message: `${live.kind}/${live.metadata.name} exists` };
}

/**
 * The object with the digest of everything we want of it, so that a field we want no more shows as a difference too. Its
 * namespace is a part of it.
 */
function marked<Spec>(scope: Scope<Spec>, want: Wanted): KubeObject {
  const digest = scope.prove(JSON.stringify([want.object, want.source ?? want.told]));
  const { metadata } = want.object;
  return {
    ...want.object,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [Annotation.applied]: digest } },
  };
}

function telling(object: KubeObject, told: Wanted['told']): KubeObject {
  if (told === undefined) return object;
  const { metadata } = object;
  return { ...object, metadata: { ...metadata, annotations: { ...told, ...metadata.annotations } } };
}

/** Whether what was applied last is what is wanted now: anything else that differs is somebody's edit. */
export function isLastApplied(live: KubeObject, { object }: Wanted): boolean {
  const [last, now] = [live, object].map(({ metadata }) => metadata.annotations?.[Annotation.applied]);
  return isSameTerm(last, now);
}

const compared = new WeakMap<KubeObject, { readonly wanted: string; readonly difference: Difference | undefined }>();

/** What was found the last time that this very object was compared with what is wanted; its digest tells whether it was the same. */
function knownDifference(live: KubeObject, object: KubeObject): Difference | undefined {
  const wanted = object.metadata.annotations?.[Annotation.applied] ?? '';
  const known = compared.get(live);
  if (known?.wanted === wanted) return known.difference;
  const difference = differenceIn(live, object);
  compared.set(live, { wanted, difference });
  return difference;
}

/** Why a live object must be updated. */
interface Difference {
  /** Absent if another client changed the object. */
  readonly cause?: UpdateCause;
  /** The message for Events and the status. */
  readonly why: string;
  /** The paths of all fields that another client changed. */
  readonly fields?: readonly string[];
}

/** Returns the first difference between the live and the desired object, or undefined if there is none. */
export function differenceIn(live: object, wanted: KubeObject): Difference | undefined {
  const found = firstDifference(withoutStatus(wanted), live);
  if (found === undefined) return undefined;
  if (found.path.includes(Annotation.applied)) return { cause: 'desiredState', why: 'the desired state has changed' };
  if (found.path.includes(Annotation.proof))
    return {
      cause: 'ownershipMetadata',
      why: 'adding the ownership signature, an annotation that proves that this operator manages the object',
    };
  if (Object.keys(keptByOthers).some((name) => found.path.endsWith(name)))
    return { cause: 'ownershipMetadata', why: 'adding annotations that prevent pruning by Argo CD and Flux' };
  return {
    why: `${found.path} was ${found.found} instead of the desired value ${found.wanted}`,
    fields: differentPaths(withoutStatus(wanted), live),
  };
}

function withoutStatus(object: KubeObject): KubeObject {
  const { status: _, ...rest } = object;
  return rest as KubeObject;
}
