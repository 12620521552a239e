import { z } from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import { CertificateSecretID } from '../../engine/certificates.ts';
import type { ManagedResource } from '../../engine/child.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import type { CustomResourceStatus } from '../../engine/status/stored.ts';
import type { PublicEndpointsSpec } from '../openstack/public-spec.ts';
import { caSecretNameField, issuerRefField, tlsModes, type TlsSpec } from '../spec.ts';
import type { CertificateStatus } from './api-certificate.ts';
import { mergePemBundles, subtractPemBundle } from './bundle.ts';
import { selfSignedCASecret } from './ca.ts';
import { certificateOptionsField } from './certificate-options.ts';

/** TLS of all APIs of a cloud, which go from step to step together. */
export const controlPlaneTlsField = z
  .strictObject({
    enabled: z.boolean().default(false).describe('Whether the OpenStack APIs serve TLS. Defaults to false.'),
    issuerRef: issuerRefField,
    caSecretName: caSecretNameField,
    certificate: certificateOptionsField,
  })
  .prefault({})
  .describe(
    'TLS configuration of all OpenStack APIs. The operator generates a CA unless issuerRef or caSecretName is set. You can change these settings on a running control plane.',
  );

export interface ControlPlaneTlsSpec {
  readonly tls: z.output<typeof controlPlaneTlsField>;
  readonly endpoints?: { readonly public?: PublicEndpointsSpec | undefined } | undefined;
}

/** Signs the certificates of the APIs, where nobody has named another authority. */
export const controlPlaneCASecret: ManagedResource<ControlPlaneTlsSpec> = selfSignedCASecret<ControlPlaneTlsSpec>(
  CertificateSecretID.authority,
  'ECDSA-P256',
  ({ tls }) => !tls.enabled || issuerSpecOf(tls) !== undefined,
);

/**
 * What the API of this block is told, by how all of them are now. `needsPlain`: whether somebody calls them without TLS
 * whatever the catalog says.
 */
export function buildServiceTlsSpec(
  scope: RenderContext<ControlPlaneTlsSpec>,
  id: string,
  getLiveApi: (api: ApiId) => KubeObject | undefined,
  needsPlainHttp: () => boolean,
): TlsSpec {
  const { tls } = scope.cr.spec;
  const apis = apisInCallerOrder.flatMap((api) => {
    const live = getLiveApi(api);
    return live === undefined ? [] : [[api, live] as const];
  });
  const targetMode = tls.enabled ? (needsPlainHttp() ? 'Preferred' : 'Required') : undefined;
  const mode = nextTlsMode(Object.fromEntries(apis), id, targetMode);
  if (mode === undefined) return {};
  const currentTls = getTlsSpec(getLiveApi(id as ApiId)).tls;
  // On the way back it keeps who has signed, though the spec may not name him any more.
  const issuerSpec = issuerSpecOf(tls) ?? (tls.enabled ? undefined : issuerSpecOf(currentTls ?? {}));
  const trust = planTrustBundles(
    apis.map(([, live]) => live),
    currentTls?.caBundle,
  );
  const certificate = tls.enabled ? tls.certificate : currentTls?.certificate;
  const options = certificate === undefined ? {} : { certificate };
  return {
    tls: {
      mode,
      ...(issuerSpec ?? { caSecretName: managedResourceName(scope, controlPlaneCASecret.id) }),
      ...options,
      ...trust,
    },
  };
}

type IssuerSpec = Pick<ControlPlaneTlsSpec['tls'], 'issuerRef' | 'caSecretName'>;

function issuerSpecOf({ issuerRef: issuer, caSecretName: secret }: IssuerSpec): IssuerSpec | undefined {
  const secretSpec = secret === undefined ? undefined : { caSecretName: secret };
  return issuer === undefined ? secretSpec : { issuerRef: issuer, ...secretSpec };
}

/**
 * Another authority is trusted by all before it signs for any, and the old one until it signs for none; each step is taken
 * when all are Ready with the one before. `before`: the caBundle that this API has.
 *
 *     caBundle      old    old    old, new    new
 *     nextCABundle         new
 */
function planTrustBundles(apis: readonly KubeObject[], currentBundle: string | undefined) {
  const activeCAs = mergePemBundles(...apis.map((api) => getCertificateStatus(api)?.caBundle));
  const pendingCAs = mergePemBundles(...apis.map((api) => getCertificateStatus(api)?.nextCABundle));
  const isTrusted = apis.every((api) => {
    const { caBundle, nextCABundle } = getTlsSpec(api).tls ?? {};
    return (
      isReadyAtCurrentGeneration(api) && subtractPemBundle(pendingCAs, mergePemBundles(caBundle, nextCABundle)) === ''
    );
  });
  const caBundle = mergePemBundles(activeCAs, isTrusted ? pendingCAs : currentBundle);
  const nextCABundle = subtractPemBundle(pendingCAs, caBundle);
  return { ...(caBundle === '' ? {} : { caBundle }), ...(nextCABundle === '' ? {} : { nextCABundle }) };
}

type LiveApis = Readonly<Record<string, KubeObject>>;
type TlsMode = (typeof tlsModes)[number] | undefined;
const modeSequence: readonly TlsMode[] = [undefined, ...tlsModes];

/**
 * Who calls before whom he calls: a program keeps the catalog that it was given as it logged in. Each is started anew with
 * its step, and only then is a port closed to which it might have been sent.
 */
const apisInCallerOrder = ['neutron', 'nova', 'placement', 'glance', 'keystone'] as const;
type ApiId = (typeof apisInCallerOrder)[number];

/**
 * The next step on the way to `end`: first all answer by TLS as well, then they call each other by it, then one after the
 * other answers to nothing else; and back. Each is begun once all are Ready with the one before. What is new begins at the
 * end.
 */
export function nextTlsMode(apis: LiveApis, id: string, targetMode: TlsMode): TlsMode {
  const modeIndexOf = (api: KubeObject): number => modeSequence.indexOf(getTlsSpec(api).tls?.mode);
  const currentIndexes = Object.values(apis).map(modeIndexOf);
  const [lowest, highest, target] = [
    Math.min(...currentIndexes),
    Math.max(...currentIndexes),
    modeSequence.indexOf(targetMode),
  ];
  const liveApi = apis[id];
  if (liveApi === undefined || currentIndexes.length === 0)
    return currentIndexes.length === 0 ? targetMode : modeSequence[target > lowest ? highest : lowest];
  // Who never got a certificate is never Ready with it, and nobody has been sent to that port.
  const withoutCertificateCount = Object.values(apis).filter(
    (api) => modeIndexOf(api) > 0 && getCertificateStatus(api) === undefined,
  ).length;
  if (
    targetMode === undefined &&
    withoutCertificateCount >= (modeSequence[highest] === 'Optional' ? 1 : currentIndexes.length)
  )
    return undefined;
  const isTransitioning = lowest !== highest;
  if (!isTransitioning && !Object.values(apis).every(isReadyAtCurrentGeneration)) return modeSequence[lowest];
  // Some may have gone on already.
  const next = isTransitioning ? (target > lowest ? highest : lowest) : lowest + Math.sign(target - lowest);
  const closesPort = modeSequence[next] === undefined || modeSequence[next] === 'Required';
  const isDone = (api: KubeObject | undefined): boolean =>
    api === undefined || (modeIndexOf(api) === next && isReadyAtCurrentGeneration(api));
  const isNext = apisInCallerOrder
    .slice(0, apisInCallerOrder.indexOf(id as ApiId))
    .every((caller) => isDone(apis[caller]));
  return modeSequence[!closesPort || isNext ? next : modeIndexOf(liveApi)];
}

export function getTlsSpec(api: KubeObject | undefined): TlsSpec {
  return api?.['spec'] ?? {};
}

export function getCertificateStatus(api: KubeObject | undefined): CertificateStatus['certificate'] {
  return (api?.['status'] as CertificateStatus | undefined)?.certificate;
}

export function isReadyAtCurrentGeneration(api: KubeObject): boolean {
  const { observedGeneration, conditions = [] } = (api['status'] ?? {}) as Partial<CustomResourceStatus>;
  const isReady = conditions.some((condition) => condition.type === 'Ready' && condition.status === 'True');
  return isReady && observedGeneration === api.metadata.generation;
}
