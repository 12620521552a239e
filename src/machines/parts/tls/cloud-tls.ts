import { z } from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import { Certified } from '../../engine/certificates.ts';
import type { Child } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Status } from '../../engine/status/stored.ts';
import type { PublicEndpoints } from '../openstack/public-spec.ts';
import { caSecretName, issuerRef, tlsModes, type Secured } from '../spec.ts';
import type { CertificateStatus } from './api-certificate.ts';
import { bundleOf, without } from './bundle.ts';
import { certificateAuthority } from './ca.ts';
import { certificateOptions } from './certificate-options.ts';

/** TLS of all APIs of a cloud, which go from step to step together. */
export const cloudTLS = z
  .strictObject({
    enabled: z.boolean().default(false).describe('Whether the OpenStack APIs serve TLS. Defaults to false.'),
    issuerRef,
    caSecretName,
    certificate: certificateOptions,
  })
  .prefault({})
  .describe(
    'TLS configuration of all OpenStack APIs. The operator generates a CA unless issuerRef or caSecretName is set. You can change these settings on a running control plane.',
  );

export interface Cloud {
  readonly tls: z.output<typeof cloudTLS>;
  readonly endpoints?: { readonly public?: PublicEndpoints | undefined } | undefined;
}

/** Signs the certificates of the APIs, where nobody has named another authority. */
export const authority: Child<Cloud> = certificateAuthority<Cloud>(
  Certified.authority,
  'ECDSA-P256',
  ({ tls }) => !tls.enabled || signerIn(tls) !== undefined,
);

/**
 * What the API of this block is told, by how all of them are now. `needsPlain`: whether somebody calls them without TLS
 * whatever the catalog says.
 */
export function securedBy(
  scope: Scope<Cloud>,
  id: string,
  made: (api: Api) => KubeObject | undefined,
  needsPlain: () => boolean,
): Secured {
  const { tls } = scope.cr.spec;
  const apis = callers.flatMap((api) => {
    const live = made(api);
    return live === undefined ? [] : [[api, live] as const];
  });
  const end = tls.enabled ? (needsPlain() ? 'Preferred' : 'Required') : undefined;
  const mode = nextMode(Object.fromEntries(apis), id, end);
  if (mode === undefined) return {};
  const own = securedOf(made(id as Api)).tls;
  // On the way back it keeps who has signed, though the spec may not name him any more.
  const signer = signerIn(tls) ?? (tls.enabled ? undefined : signerIn(own ?? {}));
  const trust = trustOf(
    apis.map(([, live]) => live),
    own?.caBundle,
  );
  const certificate = tls.enabled ? tls.certificate : own?.certificate;
  const options = certificate === undefined ? {} : { certificate };
  return { tls: { mode, ...(signer ?? { caSecretName: childName(scope, authority.id) }), ...options, ...trust } };
}

type Signer = Pick<Cloud['tls'], 'issuerRef' | 'caSecretName'>;

function signerIn({ issuerRef: issuer, caSecretName: secret }: Signer): Signer | undefined {
  const named = secret === undefined ? undefined : { caSecretName: secret };
  return issuer === undefined ? named : { issuerRef: issuer, ...named };
}

/**
 * Another authority is trusted by all before it signs for any, and the old one until it signs for none; each step is taken
 * when all are Ready with the one before. `before`: the caBundle that this API has.
 *
 *     caBundle      old    old    old, new    new
 *     nextCABundle         new
 */
function trustOf(apis: readonly KubeObject[], before: string | undefined) {
  const signing = bundleOf(...apis.map((api) => certificateOf(api)?.caBundle));
  const coming = bundleOf(...apis.map((api) => certificateOf(api)?.nextCABundle));
  const isTrusted = apis.every((api) => {
    const { caBundle, nextCABundle } = securedOf(api).tls ?? {};
    return isReadyNow(api) && without(coming, bundleOf(caBundle, nextCABundle)) === '';
  });
  const caBundle = bundleOf(signing, isTrusted ? coming : before);
  const nextCABundle = without(coming, caBundle);
  return { ...(caBundle === '' ? {} : { caBundle }), ...(nextCABundle === '' ? {} : { nextCABundle }) };
}

type Apis = Readonly<Record<string, KubeObject>>;
type Mode = (typeof tlsModes)[number] | undefined;
const steps: readonly Mode[] = [undefined, ...tlsModes];

/**
 * Who calls before whom he calls: a program keeps the catalog that it was given as it logged in. Each is started anew with
 * its step, and only then is a port closed to which it might have been sent.
 */
const callers = ['neutron', 'nova', 'placement', 'glance', 'keystone'] as const;
type Api = (typeof callers)[number];

/**
 * The next step on the way to `end`: first all answer by TLS as well, then they call each other by it, then one after the
 * other answers to nothing else; and back. Each is begun once all are Ready with the one before. What is new begins at the
 * end.
 */
export function nextMode(apis: Apis, id: string, end: Mode): Mode {
  const stepOf = (api: KubeObject): number => steps.indexOf(securedOf(api).tls?.mode);
  const now = Object.values(apis).map(stepOf);
  const [least, most, last] = [Math.min(...now), Math.max(...now), steps.indexOf(end)];
  const own = apis[id];
  if (own === undefined || now.length === 0) return now.length === 0 ? end : steps[last > least ? most : least];
  // Who never got a certificate is never Ready with it, and nobody has been sent to that port.
  const lacking = Object.values(apis).filter((api) => stepOf(api) > 0 && certificateOf(api) === undefined).length;
  if (end === undefined && lacking >= (steps[most] === 'Optional' ? 1 : now.length)) return undefined;
  const isBegun = least !== most;
  if (!isBegun && !Object.values(apis).every(isReadyNow)) return steps[least];
  // Some may have gone on already.
  const next = isBegun ? (last > least ? most : least) : least + Math.sign(last - least);
  const closes = steps[next] === undefined || steps[next] === 'Required';
  const isDone = (api: KubeObject | undefined): boolean =>
    api === undefined || (stepOf(api) === next && isReadyNow(api));
  const isNext = callers.slice(0, callers.indexOf(id as Api)).every((caller) => isDone(apis[caller]));
  return steps[!closes || isNext ? next : stepOf(own)];
}

export function securedOf(api: KubeObject | undefined): Secured {
  return api?.['spec'] ?? {};
}

export function certificateOf(api: KubeObject | undefined): CertificateStatus['certificate'] {
  return (api?.['status'] as CertificateStatus | undefined)?.certificate;
}

export function isReadyNow(api: KubeObject): boolean {
  const { observedGeneration, conditions = [] } = (api['status'] ?? {}) as Partial<Status>;
  const isReady = conditions.some((one) => one.type === 'Ready' && one.status === 'True');
  return isReady && observedGeneration === api.metadata.generation;
}
