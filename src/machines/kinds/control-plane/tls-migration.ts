import { z } from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import { CertificateSecretID } from '../../engine/certificates.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import type { CertificateStatus } from '../../tls/api-certificate.ts';
import { mergePemBundles, subtractPemBundle } from '../../tls/ca-bundle.ts';
import { selfSignedCASecret } from '../../tls/ca.ts';
import { certificateOptionsField } from '../../tls/certificate-options.ts';
import { caSecretNameField, issuerRefField, tlsModes, type TlsSpec } from '../../tls/tls-spec.ts';
import type { PublicEndpointsSpec } from './public-endpoints-spec.ts';

/** Schema of the control plane's `spec.tls`, which applies to all APIs. */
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

/** The control plane spec fields that TLS depends on. */
export interface ControlPlaneTlsSpec {
  readonly tls: z.output<typeof controlPlaneTlsField>;
  readonly endpoints?: { readonly public?: PublicEndpointsSpec | undefined } | undefined;
}

/** The generated CA that signs the API certificates if the spec names neither an issuer nor a CA Secret. */
export const controlPlaneCASecret: ManagedResource<ControlPlaneTlsSpec> = selfSignedCASecret<ControlPlaneTlsSpec>(
  CertificateSecretID.authority,
  'ECDSA-P256',
  ({ tls }) => !tls.enabled || issuerSpecOf(tls) !== undefined,
);

/**
 * Returns the `tls` field for the spec of one service, based on the current state of all APIs. `needsPlainHttp` returns
 * true if a client connects over plain HTTP regardless of the catalog.
 */
export function buildServiceTlsSpec(
  scope: RenderContext<ControlPlaneTlsSpec>,
  id: string,
  apis: LiveApis,
  needsPlainHttp: () => boolean,
): TlsSpec {
  const { tls } = scope.cr.spec;
  const targetMode = tls.enabled ? (needsPlainHttp() ? 'Preferred' : 'Required') : undefined;
  const mode = nextTlsMode(apis, id, targetMode);
  if (mode === undefined) return {};
  const currentTls = getTlsSpec(apis[id]).tls;
  // While TLS is being disabled, keep the current issuer, even if the control plane spec no longer names it.
  const issuerSpec = issuerSpecOf(tls) ?? (tls.enabled ? undefined : issuerSpecOf(currentTls ?? {}));
  const trust = planTrustBundles(Object.values(apis), currentTls?.caBundle);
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
 * Returns the CA bundles that an API must trust during a CA replacement. All services trust the new CA before it signs
 * a certificate. They trust the old CA while any API uses it. Each phase starts after all APIs are Ready:
 *
 * - First, the new CA is added as `nextCABundle`.
 * - Next, the new CA joins the old one in `caBundle`.
 * - Last, the old CA is removed from `caBundle`.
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

/**
 * The existing custom resources of the services, keyed by component ID. Each service comes before the services that it
 * calls.
 */
type LiveApis = Readonly<Record<string, KubeObject>>;
type TlsMode = (typeof tlsModes)[number] | undefined;
const modeSequence: readonly TlsMode[] = [undefined, ...tlsModes];

/**
 * Returns the next TLS mode of one API on the way to `targetMode`. Enabling TLS passes through these modes, and
 * disabling it reverses the order:
 *
 * - `Optional`: the APIs serve both HTTP and HTTPS.
 * - `Preferred`: the APIs call each other over HTTPS.
 * - `Required`: the APIs close their HTTP ports, one at a time.
 *
 * Each transition starts after all APIs are Ready in the previous mode. A new control plane starts directly in
 * `targetMode`.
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
  // Count the APIs that have TLS enabled but never received a certificate. They cannot become Ready and have no TLS
  // clients. The operator therefore does not wait for them when it disables TLS.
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
  // Choose the next TLS mode. If the APIs are in different modes, bring them all to the same mode before moving further
  // toward the target.
  const next = isTransitioning ? (target > lowest ? highest : lowest) : lowest + Math.sign(target - lowest);
  const closesPort = modeSequence[next] === undefined || modeSequence[next] === 'Required';
  const isNext = Object.values(apis)
    .slice(0, Object.keys(apis).indexOf(id))
    .every((caller) => modeIndexOf(caller) === next && isReadyAtCurrentGeneration(caller));
  return modeSequence[!closesPort || isNext ? next : modeIndexOf(liveApi)];
}

/** Returns the spec of a service's custom resource, typed for access to its `tls` field. */
export function getTlsSpec(api: KubeObject | undefined): TlsSpec {
  return api?.['spec'] ?? {};
}

/** Returns `status.certificate` of a service's custom resource. */
export function getCertificateStatus(
  api: StoredResource<unknown, CertificateStatus> | undefined,
): CertificateStatus['certificate'] {
  return api?.status?.certificate;
}

export function isReadyAtCurrentGeneration(api: StoredResource): boolean {
  const { observedGeneration, conditions = [] } = api.status ?? {};
  const isReady = conditions.some((condition) => condition.type === 'Ready' && condition.status === 'True');
  return isReady && observedGeneration === api.metadata.generation;
}
