/** The accepted revision: the last spec of a custom resource that has passed all checks (ADR 94). */

import { memoizeByIdentity, memoizeRecent } from '../../kube/memoize.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { CustomResource } from './custom-resource.ts';
import type { KeyedDigestFn } from './digest.ts';
import { getRawSpec } from './kind.ts';
import { maxRevisionLength, type AcceptedRevision } from './status/accepted-revision.ts';
import type { StoredResource } from './status/stored-status.ts';
import { compressJson, decompressJson } from '../../kube/compressed-json.ts';
import type { OperatorDefinition } from './operator-definition.ts';

const serializeSpec = memoizeByIdentity((spec: object) => {
  const text = JSON.stringify(getRawSpec(spec));
  return text.length > maxRevisionLength ? compressJson(getRawSpec(spec)) : text;
});
const parseRevision = memoizeRecent(
  32,
  (text) => (text.startsWith('{') ? JSON.parse(text) : decompressJson(text)) as object,
);

function signSpec(sign: KeyedDigestFn, { metadata }: KubeObject, spec: string): string {
  return sign(`revision of ${metadata.uid}: ${spec}`);
}

/** Returns the revision for the current spec, or undefined if that spec is too large to store. */
export function createRevision(sign: KeyedDigestFn, cr: CustomResource<unknown>): AcceptedRevision | undefined {
  const spec = serializeSpec(cr.spec);
  return spec.length > maxRevisionLength ? undefined : { spec, signature: signSpec(sign, cr, spec) };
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
  return revision?.isOutdated === true ? `${revision.signature} ${revision.spec}` : undefined;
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

/** Returns the accepted spec, or undefined if the custom resource has no revision with a valid signature. */
export function readAcceptedSpec({ digest, operator }: RevisionReader, cr: KubeObject): object | undefined {
  const { spec, signature } = findRevision(operator, cr) ?? {};
  return spec !== undefined && signature === signSpec(digest, cr, spec) ? parseRevision(spec) : undefined;
}

/** Returns a custom resource as other resources must read it: with its accepted spec, until a newer one is accepted. */
export function withAcceptedSpec(reader: RevisionReader, cr: StoredResource): KubeObject {
  const isObserved = (cr.status?.observedGeneration ?? 0) >= (cr.metadata.generation ?? 0);
  if (isObserved && getStoredRevision(cr)?.isOutdated !== true) return cr;
  const spec = readAcceptedSpec(reader, cr);
  return spec === undefined ? cr : { ...cr, spec };
}
