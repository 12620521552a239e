/** TLS between an ingress controller and the APIs. The Ingress API has no field for it, so it needs annotations. */

import { Builtin, ofType, type KubeObject } from '../../../../kube/object.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { tlsPort } from '../../../engine/ingress-rules.ts';
import { ownedObjectExists } from '../../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { shouldClientsUseTls } from '../../tls/api-tls.ts';
import type { ExposureSlot } from './exposure-slots.ts';
import { getTlsSpec, isTlsEnabled, type ControlPlaneTlsSpec } from './service-tls.ts';

type Scope = RenderContext<ControlPlaneTlsSpec>;

/** The name suffix of the Secret with the CAs that the ingress controller trusts. */
export const ingressCASecretId = 'ingress-ca';

export function isIngressBackendTlsEnabled(scope: Scope): boolean {
  return isTlsEnabled(scope) && scope.cr.spec.endpoints?.public?.ingress?.backendTLS === true;
}

/** Returns true if the slot holds an Ingress that leads to the TLS port of its API. */
export function isIngressOnTlsPort({ live, api }: Pick<ExposureSlot, 'live' | 'api'>): boolean {
  const [path] = ofType(Builtin.Ingress, live)?.spec?.rules?.[0]?.http?.paths ?? [];
  return path?.backend.service?.port?.number === tlsPort(api.port);
}

/**
 * Returns the ingress-nginx annotations for an Ingress that must lead to the TLS port, and otherwise undefined.
 *
 * @param resource The custom resource that serves the API.
 */
export function ingressBackendTlsAnnotations(
  scope: Scope,
  slot: ExposureSlot,
  resource: KubeObject | undefined,
): Record<string, string> | undefined {
  if (slot.method.field !== 'ingress' || resource === undefined || !shouldClientsUseTls(getTlsSpec(resource)))
    return undefined;
  const name = managedResourceName(scope, ingressCASecretId);
  const isHttpPortOpen = getTlsSpec(resource).tls?.mode !== 'Required' && isSettled(resource);
  const shouldUseTls = isIngressOnTlsPort(slot)
    ? isIngressBackendTlsEnabled(scope) || !isHttpPortOpen
    : isIngressBackendTlsEnabled(scope) &&
      ownedObjectExists(scope, { id: ingressCASecretId, type: Builtin.Secret, retain: false, name });
  if (!shouldUseTls) return undefined;
  const prefix = 'nginx.ingress.kubernetes.io';
  return {
    [`${prefix}/backend-protocol`]: 'HTTPS',
    [`${prefix}/proxy-ssl-secret`]: `${scope.namespace}/${name}`,
    [`${prefix}/proxy-ssl-name`]: `${resource.metadata.name}-${slot.api.workload}.${scope.namespace}.svc`,
    [`${prefix}/proxy-ssl-protocols`]: 'TLSv1.2 TLSv1.3',
    [`${prefix}/proxy-ssl-verify`]: 'on',
    [`${prefix}/proxy-ssl-verify-depth`]: '4',
  };
}
