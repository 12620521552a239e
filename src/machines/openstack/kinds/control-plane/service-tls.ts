import * as z from 'zod';
import type { KubeObject } from '../../../../kube/object.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import type { CertificateStatus } from '../../tls/api-certificate.ts';
import { selfSignedCASecret } from '../../tls/ca.ts';
import { certificateOptionsField } from '../../tls/certificate-options.ts';
import {
  caSecretNameField,
  issuerRefField,
  type PublicTlsSpec,
  type tlsModes,
  type TlsSpec,
} from '../../tls/tls-spec.ts';
import type { PublicEndpointsSpec } from './public-endpoints-spec.ts';
import { CertificateSecretID } from '../../tls/certificate-secrets.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';

/** Schema of the control plane's `spec.tls`, which applies to all APIs. */
export const controlPlaneTlsField = z
  .strictObject({
    enabled: z.boolean().default(true).describe('Whether the OpenStack APIs serve TLS. Defaults to true.'),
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

/** Returns true if the APIs must serve TLS. */
export function isTlsEnabled(scope: RenderContext<ControlPlaneTlsSpec>): boolean {
  return scope.cr.spec.tls.enabled;
}

/** The generated CA that signs the API certificates if the spec names neither an issuer nor a CA Secret. */
export const controlPlaneCASecret: ManagedResource<ControlPlaneTlsSpec> = selfSignedCASecret<ControlPlaneTlsSpec>(
  CertificateSecretID.authority,
  'ECDSA-P256',
  ({ tls }, scope) => !isTlsEnabled(scope) || issuerSpecOf(tls) !== undefined,
);

/** The TLS mode of an API. Undefined means plain HTTP. */
export type TlsMode = (typeof tlsModes)[number] | undefined;

/** The CA bundles in the spec of a service. */
export type TrustBundles = Pick<NonNullable<TlsSpec['tls']>, 'caBundle' | 'nextCABundle'>;

/**
 * The existing custom resources of the services, keyed by component ID. Each service comes before the services that it
 * calls.
 */
export type LiveApis = Readonly<Record<string, KubeObject>>;

const TlsChange = z.enum(['enable', 'disable', 'cancel', 'remove-ca']);
export type TlsChange = z.output<typeof TlsChange>;

/**
 * The TLS changes that the control plane is rolling out. In the last stage of a change, the specs of the services already
 * have their final values. Only this entry then shows that the running rollouts belong to the change.
 */
export const tlsChangesEntry = defineEntry('tls-changes', 'resource', z.array(TlsChange));

/**
 * Returns the `tls` field for the spec of one service. The `TLSMigration` workflow provides `mode`. The
 * `CARollover` workflow and the public endpoints provide `otherFields`.
 */
export function buildServiceTlsSpec(
  scope: RenderContext<ControlPlaneTlsSpec>,
  live: KubeObject | undefined,
  mode: TlsMode,
  otherFields: TrustBundles & PublicTlsSpec,
): TlsSpec {
  const { tls } = scope.cr.spec;
  if (mode === undefined) return {};
  const currentTls = getTlsSpec(live).tls;
  // While TLS is being disabled, keep the current issuer, even if the control plane spec no longer names it.
  const issuerSpec = issuerSpecOf(tls) ?? (isTlsEnabled(scope) ? undefined : issuerSpecOf(currentTls ?? {}));
  const certificate = isTlsEnabled(scope) ? tls.certificate : currentTls?.certificate;
  const options = certificate === undefined ? {} : { certificate };
  return {
    tls: {
      mode,
      ...(issuerSpec ?? { caSecretName: managedResourceName(scope, controlPlaneCASecret.id) }),
      ...options,
      ...otherFields,
    },
  };
}

type IssuerSpec = Pick<ControlPlaneTlsSpec['tls'], 'issuerRef' | 'caSecretName'>;

function issuerSpecOf({ issuerRef: issuer, caSecretName: secret }: IssuerSpec): IssuerSpec | undefined {
  const secretSpec = secret === undefined ? undefined : { caSecretName: secret };
  return issuer === undefined ? secretSpec : { issuerRef: issuer, ...secretSpec };
}

/** Returns true if `change` has started, and at least one service is not Ready at its current generation. */
export function isRollingOut(scope: RenderContext<unknown>, apis: readonly KubeObject[], change: TlsChange): boolean {
  return tlsChangesEntry.read(scope.checkpoint)?.includes(change) === true && !apis.every(isSettled);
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
