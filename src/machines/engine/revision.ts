/** The accepted revision: the last spec of a custom resource that has passed all checks (ADR 94). */

import { memoizeByIdentity, memoizeRecent } from '../../kube/memoize.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { CustomResource } from './custom-resource.ts';
import type { KeyedDigestFn } from './digest.ts';
import { getRawSpec } from './kind.ts';
import { maxRevisionLength, type AcceptedRevision } from './status/accepted-revision.ts';
import type { StoredResource } from './status/stored-status.ts';
import { compressJson, decompressJson } from '../../kube/compressed-json.ts';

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

/** Returns the stored revision. Its signature is not verified, so use only its flags. */
export function getStoredRevision({ status }: StoredResource): AcceptedRevision | undefined {
  return status?.machine?.revision;
}

/** Returns the accepted spec, or undefined if the status has no revision with a valid signature. */
export function readAcceptedSpec(sign: KeyedDigestFn, cr: KubeObject): object | undefined {
  const { spec, signature } = getStoredRevision(cr) ?? {};
  return spec !== undefined && signature === signSpec(sign, cr, spec) ? parseRevision(spec) : undefined;
}

/** Returns a custom resource as other resources must read it: with its accepted spec, until a newer one is accepted. */
export function withAcceptedSpec(sign: KeyedDigestFn, cr: StoredResource): KubeObject {
  const isObserved = (cr.status?.observedGeneration ?? 0) >= (cr.metadata.generation ?? 0);
  if (isObserved && getStoredRevision(cr)?.isOutdated !== true) return cr;
  const spec = readAcceptedSpec(sign, cr);
  return spec === undefined ? cr : { ...cr, spec };
}
