/** TLS between an ingress controller and the APIs. The Ingress API has no field for it, so it needs annotations. */

import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { ownedObjectExists } from '../../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { UndeterminedState } from '../../../resources/applied-resource.ts';
import { shouldClientsUseTls } from '../../tls/api-tls.ts';
import { isBackendTlsEnabled, isOnTlsPort } from './clear-text.ts';
import type { ExposureSlot } from './exposure-slots.ts';
import { getTlsSpec, type ControlPlaneTlsSpec } from './service-tls.ts';

type Scope = RenderContext<ControlPlaneTlsSpec>;

/** The name suffix of the Secret with the CAs that the ingress controller trusts. */
export const ingressCASecretId = 'ingress-ca';

/** Returns why a new Ingress must wait for its CA Secret. Without that Secret, it would lead to the HTTP port. */
export function awaitIngressCA(
  scope: Scope,
  slot: ExposureSlot,
  resource: KubeObject | undefined,
): UndeterminedState | undefined {
  const isNew = slot.method.field === 'ingress' && slot.live === undefined;
  if (
    !isNew ||
    !isBackendTlsEnabled(scope, slot.method) ||
    !shouldClientsUseTls(getTlsSpec(resource)) ||
    hasCASecret(scope)
  )
    return undefined;
  const name = managedResourceName(scope, ingressCASecretId);
  return {
    unknown: {
      reason: 'Waiting',
      message: `Secret/${name} does not exist yet`,
      involvedObject: { kind: 'Secret', name },
    },
  };
}

function hasCASecret(scope: Scope): boolean {
  const name = managedResourceName(scope, ingressCASecretId);
  return ownedObjectExists(scope, { id: ingressCASecretId, type: Builtin.Secret, retain: false, name });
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
  const isEnabled = isBackendTlsEnabled(scope, slot.method);
  const shouldUseTls = isOnTlsPort(slot.live) ? isEnabled || !isHttpPortOpen : isEnabled && hasCASecret(scope);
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
