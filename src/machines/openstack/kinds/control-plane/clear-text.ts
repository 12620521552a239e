/**
 * Decides whether the Ingresses and Services of a control plane lead to the TLS ports of the APIs. TLS is the default,
 * but a default never switches an endpoint that already serves clients in clear text, because that would cut them off.
 */

import * as z from 'zod';
import { Builtin, ofType, type KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { defineEntry, type EntryUpdates } from '../../../engine/checkpoint-entry.ts';
import { tlsPort } from '../../../engine/ingress-rules.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { HealthResult } from '../../../resources/applied-resource.ts';
import { passwordsUnencrypted } from '../../config/security-risks.ts';
import { keystone } from '../keystone/index.ts';
import { ingressExposureMethod, serviceExposureMethod, tlsPortName, type ExposureMethod } from './exposure.ts';
import { getTlsSpec, isTlsEnabled, type ControlPlaneTlsSpec } from './service-tls.ts';

type Scope = RenderContext<ControlPlaneTlsSpec>;

/**
 * The exposure methods that serve clear text although their `backendTLS` is omitted. The entry takes precedence over the
 * live objects, so that neither a deleted nor an edited object changes the protocol.
 */
const clearTextEntry = defineEntry('clear-text', 'resource', z.array(z.string()));

/** Returns true if an Ingress or a Service leads to the TLS port of its API. */
export function isOnTlsPort(live: KubeObject | undefined): boolean {
  const [path] = ofType(Builtin.Ingress, live)?.spec?.rules?.[0]?.http?.paths ?? [];
  const port = path?.backend.service?.port?.number;
  return port === undefined
    ? ofType(Builtin.Service, live)?.spec?.ports?.[0]?.name === tlsPortName
    : port === tlsPort(port);
}

/** Returns true if the objects of the method must lead to the TLS ports. */
export function isBackendTlsEnabled(scope: Scope, method: ExposureMethod): boolean {
  const settings = scope.cr.spec.endpoints?.public?.[method.field];
  if (settings === undefined || !isTlsEnabled(scope)) return false;
  return getRequestedBackendTls(scope, method) ?? !listClearTextMethods(scope).includes(method.field);
}

/** Returns the choice of the manifest. The scheme `http` does not apply to a Gateway, whose listener sets its own. */
function getRequestedBackendTls({ cr }: Scope, { field }: ExposureMethod): boolean | undefined {
  const desired = cr.spec.endpoints?.public;
  return desired?.[field]?.backendTLS ?? (desired?.scheme === 'http' && field !== 'gateway' ? false : undefined);
}

const listClearTextMethods = cachedPerContext((scope: Scope): readonly string[] => {
  const recorded = clearTextEntry.read(scope.checkpoint);
  return [ingressExposureMethod, serviceExposureMethod]
    .filter(({ field }) => scope.cr.spec.endpoints?.public?.[field] !== undefined)
    .filter((method) => getRequestedBackendTls(scope, method) === undefined)
    .filter((method) => !isTlsEnabled(scope) || (recorded?.includes(method.field) ?? hasServedClearText(scope, method)))
    .map(({ field }) => field);
});

/** Returns true if clients may be using the HTTP ports through the method. Its objects may have been deleted. */
function hasServedClearText(scope: Scope, { id, type }: ExposureMethod): boolean {
  const { lookup, namespace, checkpoint } = scope;
  const identity = lookup.get(keystone.type, { namespace, name: managedResourceName(scope, 'keystone') });
  if ((identity ?? checkpoint.completed['keystone']) === undefined) return false;
  if (getTlsSpec(identity).tls?.mode === 'Required') return false;
  const objects = lookup.listLabeled(type).filter(({ metadata }) => metadata.labels?.[Label.component]?.startsWith(id));
  return objects.length > 0
    ? !objects.some(isOnTlsPort)
    : Object.keys(checkpoint.completed).some((key) => key.startsWith(id));
}

/** Returns the checkpoint update that records which methods keep serving clear text. */
export function recordClearText(scope: Scope): EntryUpdates {
  return clearTextEntry.write(scope.cr.spec.endpoints?.public && listClearTextMethods(scope));
}

/** Returns the health of a working object that serves clear text although the manifest does not request that. */
export function reportClearText(scope: Scope, { field, type }: ExposureMethod): HealthResult | undefined {
  if (!isTlsEnabled(scope) || !listClearTextMethods(scope).includes(field)) return undefined;
  const requirement =
    field === 'ingress'
      ? 'The ingress controller must then support the annotations of ingress-nginx'
      : 'Clients must then use https and trust the CA of the APIs';
  return {
    ...passwordsUnencrypted,
    message: `Each public ${type.kind} forwards passwords to its API unencrypted. To switch to TLS, set spec.endpoints.public.${field}.backendTLS to true. ${requirement}. To keep clear text, set that field to false`,
  };
}
