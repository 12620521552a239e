/**
 * TLS through a LoadBalancer or NodePort Service. The Service passes each connection on to the API, so clients see the
 * certificate of the API, which must contain the public hosts.
 */

import type { KubeObject } from '../../../../kube/object.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { shouldClientsUseTls } from '../../tls/api-tls.ts';
import { isBackendTlsEnabled, isOnTlsPort } from './clear-text.ts';
import type { ExposureSlot } from './exposure-slots.ts';
import { getServiceExternalAddress, serviceExposureMethod } from './exposure.ts';
import { listApiHostnames } from './public-endpoints-spec.ts';
import { getTlsSpec, type ControlPlaneTlsSpec } from './service-tls.ts';

type Scope = RenderContext<ControlPlaneTlsSpec>;

/** Returns the DNS names and IP addresses of an API's Service. The first one is published in the catalog. */
export function listServiceHosts({ cr }: Scope, { api, live }: ExposureSlot): readonly string[] {
  const desired = cr.spec.endpoints?.public ?? {};
  const hosts = [desired.service?.address ?? [], listApiHostnames(api.id, desired)].flat();
  const assigned = live && getServiceExternalAddress(live).address;
  return hosts.length > 0 || assigned === undefined ? hosts : [withoutBrackets(assigned)];
}

/** Converts the host of a URL to the form in a certificate. They differ for an IPv6 address. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)]$/, '$1');
}

/** Returns true if all Pods of the API (`resource`) serve a certificate for the hosts of the slot's Service. */
export function hasPublicCertificate(scope: Scope, slot: ExposureSlot, resource: KubeObject): boolean {
  const { hosts = [] } = getTlsSpec(resource).tls ?? {};
  return listServiceHosts(scope, slot).every((host) => hosts.includes(host)) && isSettled(resource);
}

/**
 * Returns true if the slot's Service must lead to the TLS port. An existing Service keeps its address and its port, and
 * switches as soon as the API serves the other protocol.
 */
export function shouldServiceUseTls(scope: Scope, slot: ExposureSlot, resource: KubeObject | undefined): boolean {
  const isEnabled = isBackendTlsEnabled(scope, serviceExposureMethod);
  if (resource === undefined || slot.live === undefined) return isEnabled;
  const spec = getTlsSpec(resource);
  const isHttpPortClosed = spec.tls?.mode === 'Required';
  if (isOnTlsPort(slot.live))
    return isEnabled || isHttpPortClosed || (shouldClientsUseTls(spec) && !isSettled(resource));
  return isEnabled && (isHttpPortClosed || (shouldClientsUseTls(spec) && hasPublicCertificate(scope, slot, resource)));
}
