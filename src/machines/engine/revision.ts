/** The accepted revision: the last spec of a custom resource that has passed all checks (ADR 9). */

import { memoizeByIdentity, memoizeRecent } from '../../kube/memoize.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { CustomResource } from './custom-resource.ts';
import { signRecord, type KeyedDigestFn } from './digest.ts';
import { getRawSpec, parseSpec, type KindDefinition } from './kind.ts';
import type { AcceptedRevision } from './status/accepted-revision.ts';
import type { StoredResource } from './status/stored-status.ts';
import { compressJson, decompressJson } from '../../kube/compressed-json.ts';
import type { OperatorDefinition } from './operator-definition.ts';
import { getControllerRef } from './ownership.ts';
import type { RenderContext } from './render-context.ts';

/** A longer spec is compressed. If it stays longer, it has no copy, because the cache truncates long annotations. */
const maxCopyLength = 8192;

const serializeSpec = memoizeByIdentity((spec: object) => {
  const text = JSON.stringify(getRawSpec(spec));
  const compressed = text.length > maxCopyLength ? compressJson(getRawSpec(spec)) : text;
  return compressed.length < text.length ? compressed : text;
});
const parseRevision = memoizeRecent(
  32,
  (text) => (text.startsWith('{') ? JSON.parse(text) : decompressJson(text)) as object,
);

function signSpec(sign: KeyedDigestFn, { metadata }: KubeObject, spec: string): string {
  return signRecord(sign, `revision of ${metadata.uid}: ${spec}`);
}

/** Returns the revision for the current spec. */
export function createRevision(sign: KeyedDigestFn, cr: CustomResource<unknown>): AcceptedRevision {
  const spec = serializeSpec(cr.spec);
  return { spec, signature: signSpec(sign, cr, spec) };
}

/** Returns the revision in the status. Its signature is not verified, so use only its flags. */
export function getStoredRevision({ status }: StoredResource): AcceptedRevision | undefined {
  return status?.machine?.revision;
}

/** The operator's key, and the annotation in which it keeps the copy of a revision. */
interface RevisionReader {
  readonly digest: KeyedDigestFn;
  readonly operator: OperatorDefinition;
}

/** Returns the value of the annotation `accepted-revision`. Only an outdated revision needs this copy. */
export function serializeRevisionCopy(revision: AcceptedRevision | undefined): string | undefined {
  return revision?.isOutdated === true && revision.spec.length <= maxCopyLength
    ? `${revision.signature} ${revision.spec}`
    : undefined;
}

function parseRevisionCopy(operator: OperatorDefinition, { metadata }: KubeObject): AcceptedRevision | undefined {
  const [, signature, spec] =
    /^(\S+) (.*)$/s.exec(metadata.annotations?.[operator.annotations.acceptedRevision] ?? '') ?? [];
  return signature === undefined || spec === undefined ? undefined : { signature, spec, isOutdated: true };
}

/** Returns the revision in the status, or its copy if the status is lost. Its signature is not verified. */
export function findRevision(operator: OperatorDefinition, cr: StoredResource): AcceptedRevision | undefined {
  return cr.status?.machine === undefined ? parseRevisionCopy(operator, cr) : getStoredRevision(cr);
}

/** Returns true if the spec that is being observed is the one in the revision. */
export function isAcceptedSpec({ operator, cr }: Pick<RenderContext<unknown>, 'operator' | 'cr'>): boolean {
  return findRevision(operator, cr)?.spec === serializeSpec(cr.spec);
}

/** Returns true if an earlier reconcile has found that the current spec cannot be accepted yet. */
export function wasSpecHeld(operator: OperatorDefinition, cr: StoredResource): boolean {
  const { generation } = cr.metadata;
  return (
    findRevision(operator, cr)?.isOutdated === true && (cr.status?.observedGeneration ?? generation) === generation
  );
}

/** Returns the accepted spec, or undefined if the custom resource has no revision with a valid signature. */
export function readAcceptedSpec({ digest, operator }: RevisionReader, cr: KubeObject): object | undefined {
  const { spec, signature } = findRevision(operator, cr) ?? {};
  return spec !== undefined && signature === signSpec(digest, cr, spec) ? parseRevision(spec) : undefined;
}

const keyIDOf = (digest = '') => digest.split(':')[0];

/**
 * Returns the revision with a new signature, if a newer spec is pending and the operator has lost the key of the old
 * signature. The workloads prove the loss, because they all have a digest of that key. The copy in the annotation is
 * never trusted without its key, because users can write it.
 */
export function recoverRevision(
  { digest, operator }: RevisionReader,
  cr: StoredResource,
  listWorkloads: () => readonly KubeObject[],
): AcceptedRevision | undefined {
  const stored = getStoredRevision(cr);
  if (stored === undefined || isSpecAccepted(cr)) return undefined;
  const signature = signSpec(digest, cr, stored.spec);
  if (keyIDOf(signature) === keyIDOf(stored.signature)) return undefined;
  const digests = listWorkloads()
    .filter((workload) => getControllerRef(workload)?.uid === cr.metadata.uid)
    .flatMap(({ metadata }) => metadata.annotations?.[operator.annotations.applied] ?? []);
  const isKeyLost = digests.length > 0 && digests.every((each) => keyIDOf(each) === keyIDOf(stored.signature));
  return isKeyLost ? { ...stored, signature } : undefined;
}

function isSpecAccepted(cr: StoredResource): boolean {
  const isObserved = (cr.status?.observedGeneration ?? 0) >= (cr.metadata.generation ?? 0);
  return isObserved && getStoredRevision(cr)?.isOutdated !== true;
}

/**
 * Returns the spec of a parsed custom resource and, until that spec is accepted, the spec of its stored revision. The
 * signature is not verified, so use the result only to keep objects.
 */
export function listSpecsInUse(kind: KindDefinition, cr: CustomResource<unknown>): readonly (typeof cr.spec)[] {
  const stored = isSpecAccepted(cr) ? undefined : getStoredRevision(cr);
  const raw = stored && parseStoredSpec(stored.spec);
  const accepted = raw && parseSpec(kind, raw);
  return typeof accepted === 'object' ? [cr.spec, accepted] : [cr.spec];
}

function parseStoredSpec(text: string): object | undefined {
  try {
    return parseRevision(text);
  } catch {
    // An unsigned revision can be any text.
    return undefined;
  }
}

/** Returns a custom resource as other resources must read it: with its accepted spec, until a newer one is accepted. */
export function withAcceptedSpec(reader: RevisionReader, cr: StoredResource): KubeObject {
  if (isSpecAccepted(cr)) return cr;
  const spec = readAcceptedSpec(reader, cr);
  return spec === undefined ? cr : { ...cr, spec };
}
