import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child } from '../../engine/child.ts';
import { isOvertaken } from '../../engine/ledger.ts';
import { objectFor, selectorFor } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { storedLedger } from '../../engine/status/stored.ts';
import { applied, type Judgement } from '../applied.ts';
import { optional } from '../optional.ts';
import { backendsOf } from '../tls/backend-tls.ts';
import { isReadyNow, securedOf, type Cloud } from '../tls/cloud-tls.ts';
import { allSlotsOf, identityOf, isOwned, slotsOf, type Slot } from './exposure-slots.ts';
import {
  exposureMethods,
  externalAddressOf,
  gatewayMethod,
  ingressMethod,
  tlsSecretOf,
  updatePending,
  type Backend,
  type NotReady,
} from './exposure.ts';
import { askedOf, type PublicApi, type PublicEndpoints } from './public-spec.ts';

/**
 * Exposes the APIs of a control plane outside the cluster. Every change has the same order: the new object becomes ready,
 * the catalog moves to its URL, and then the old object or host is removed.
 */

const OPEN = 'Open';

/** Returns one child for each exposure method. Its members are the desired and the obsolete objects of all APIs. */
export function publicChildren(apis: readonly PublicApi[]): readonly Child<Cloud>[] {
  return exposureMethods.map((method) => ({
    ...applied<Cloud>({
      id: method.id,
      type: method.type,
      want: () => {
        throw new Error(`${method.id} is a group of objects and has no desired object itself`);
      },
    }),
    members: (scope) =>
      apis
        .flatMap((api) => slotsOf(scope, method, api))
        .map((slot) => (slot.isDesired ? desiredChild(slot) : obsoleteChild(slot))),
  }));
}

function desiredChild(slot: Slot): Child<Cloud> {
  const { id, suffix, method, api } = slot;
  const child = applied<Cloud>({
    id,
    suffix,
    type: method.type,
    want: (scope, self) => {
      const desired = desiredIn(scope);
      const object = objectFor(scope, self, id, { [Annotation.exposure]: identityOf(method, desired) });
      const spec = method.spec(backendOf(scope, slot), desired);
      return { object: { ...object, spec }, told: method.annotations?.(desired, api.id) };
    },
    // The controller that implements the object may fill in other fields.
    complete: (_, live) => live,
    judge: (scope, live): Judgement => {
      const at = `${live.kind}/${live.metadata.name}`;
      const problem = checkSlot(scope, slot);
      if (problem === undefined)
        return {
          is: 'ready',
          settled: true,
          reason: OPEN,
          message: `${at} is ready`,
          learned: { completed: { [id]: OPEN } },
        };
      const settled = scope.record.completed[id] === OPEN;
      return { ...problem, is: 'progressing', settled, message: `${at}: ${problem.message}` };
    },
  });
  return {
    ...child,
    foreign: (scope) => {
      const name = requiredSecret(scope, slot);
      return name === undefined ? [] : [{ type: Builtin.Secret, ref: { namespace: scope.namespace, name } }];
    },
  };
}

/** An object of an earlier spec stays unchanged until it has been replaced. */
function obsoleteChild(slot: Slot): Child<Cloud> {
  const child = desiredChild(slot);
  const removed = optional(child, () => ({
    reason: 'NotNeeded',
    message: 'This endpoint is no longer published in the Keystone catalog',
  }));
  return {
    ...child,
    foreign: () => [],
    look: (scope) => {
      const learned = { completed: { [slot.id]: undefined } };
      if (!isOwned(scope, slot) || isReplaced(scope, slot.api)) return { ...removed.look(scope), learned };
      const by = { kind: child.type.kind, name: child.nameIn(scope) };
      const message = `${by.kind}/${by.name} is kept until the new public endpoint is ready and registered in the Keystone catalog`;
      return { is: 'ready', settled: true, reason: 'Waiting', message, by, learned };
    },
  };
}

/** Returns true if all desired objects of an API are ready and the catalog has the desired URL. */
function isReplaced(scope: Scope<Cloud>, api: PublicApi): boolean {
  const desired = allSlotsOf(scope, api).filter(({ isDesired }) => isDesired);
  if (desired.some((slot) => checkSlot(scope, slot) !== undefined)) return false;
  const resource = resourceOf(scope, api);
  // A resource that has been Ready is only absent while it is recreated.
  if (resource === undefined) return scope.record.completed[api.of] === undefined;
  const url = publicUrlOf(scope, api);
  if (urlInSpec(resource, api) !== url) return false;
  // The console URL is part of the configuration of the compute Pods, not of the catalog.
  if (api.field === 'consoleEndpoint') return isReadyNow(resource);
  const record = storedLedger(resource);
  const run = catalogRun(resource);
  return record !== undefined && run?.['public'] === url && (run === undefined || !isOvertaken(run));
}

/** Returns the inputs of the last successful Job that wrote the catalog entry of a resource. */
function catalogRun(resource: KubeObject | undefined) {
  const jobs = (resource && storedLedger(resource))?.jobs ?? {};
  return jobs['endpoint-create'] ?? jobs['bootstrap'];
}

/** Returns why the desired object in a slot cannot serve requests, or undefined if it can. */
function checkSlot(scope: Scope<Cloud>, slot: Slot): NotReady | undefined {
  const { method, api, live } = slot;
  const desired = desiredIn(scope);
  if (live === undefined || live.metadata.deletionTimestamp !== undefined || !isOwned(scope, slot))
    return updatePending;
  const [host = ''] = hostsOf(api.id, desired);
  if (method.field !== 'service' && !method.hosts(live).includes(host)) return updatePending;
  return method.check(live, desired) ?? checkCertificate(scope, slot) ?? checkPlainPort(scope, slot);
}

function checkCertificate(scope: Scope<Cloud>, slot: Slot): NotReady | undefined {
  const name = requiredSecret(scope, slot);
  if (name === undefined) return undefined;
  if (tlsSecretOf(slot.live) !== name) return updatePending;
  if (scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name }) !== undefined) return undefined;
  const message =
    `Secret/${name}, which must contain the TLS certificate of the Ingress, does not exist. Create the Secret, or set ` +
    'spec.endpoints.public.ingress.waitForCertificate to false if the ingress controller provides the certificate';
  return { reason: 'IngressCertificateMissing', message };
}

/** An Ingress or a Service connects to the plaintext port, which is closed while only a Gateway exposes APIs with TLS. */
function checkPlainPort(scope: Scope<Cloud>, { method, api }: Slot): NotReady | undefined {
  const resource = resourceOf(scope, api);
  if (method === gatewayMethod || resource === undefined) return undefined;
  const mode = securedOf(resource).tls?.mode;
  const isReopening = mode === 'Preferred' && !isReadyNow(resource) && slotsOf(scope, gatewayMethod, api).length > 0;
  if (mode !== 'Required' && !isReopening) return undefined;
  const message = `waiting for ${resource.kind}/${resource.metadata.name} to accept connections without TLS`;
  return { reason: 'BackendUnavailable', message };
}

function backendOf(scope: Scope<Cloud>, slot: Slot): Backend {
  const { method, api, live } = slot;
  const resource = { kind: api.kind.declaration.kind, name: childName(scope, api.of) };
  // The object keeps serving the host and the scheme of a published URL until the catalog has moved.
  const published = publishedUrls(scope, api);
  const routed = live === undefined ? [] : method.hosts(live);
  const keptHosts = published.map(({ hostname }) => hostname).filter((host) => routed.includes(host));
  const keptSecret = published.some(({ protocol }) => protocol === 'https:') ? tlsSecretOf(live) : undefined;
  return {
    hosts: [...new Set([...hostsOf(api.id, desiredIn(scope)), ...keptHosts])],
    tlsSecret: desiredSecret(scope, api) ?? keptSecret,
    service: childName(resource, api.workload),
    port: api.port,
    backends: backendsOf(scope, api),
    transfers: api.transfers,
    selector: selectorFor(resource, api.workload),
  };
}

/** Returns the URLs that the catalog has or is about to have for an API. */
function publishedUrls(scope: Scope<Cloud>, api: PublicApi): readonly URL[] {
  const resource = resourceOf(scope, api);
  const inCatalog = api.field === 'publicEndpoint' ? catalogRun(resource)?.['public'] : undefined;
  return [urlInSpec(resource, api), inCatalog].flatMap((url) => URL.parse(url ?? '') ?? []);
}

function desiredSecret(scope: Scope<Cloud>, api: PublicApi): string | undefined {
  const { scheme, ingress } = desiredIn(scope);
  return scheme === 'http' ? undefined : (ingress?.secretName ?? childName(scope, `${api.id}-tls`));
}

/** Returns the name of the TLS Secret that must exist before the object in a slot is ready. */
function requiredSecret(scope: Scope<Cloud>, { method, api }: Slot): string | undefined {
  const isRequired = method === ingressMethod && desiredIn(scope).ingress?.waitForCertificate !== false;
  return isRequired ? desiredSecret(scope, api) : undefined;
}

/** Returns the public URL fields for the spec of the resource of a block. */
export function endpointsOf(scope: Scope<Cloud>, apis: readonly PublicApi[], block: string): object {
  const own = askedOf(apis, scope.cr.spec.endpoints?.public).filter(({ of }) => of === block);
  const fields = own.map((api) => [api.field, publicUrlOf(scope, api)]);
  return Object.fromEntries(fields.filter(([, url]) => url !== undefined));
}

/**
 * Returns the URL to publish for an API, such as `https://glance.cloud.example.org`. The published URL stays while any
 * enabled method has it, so adding a method does not move clients. It also stays until the new endpoint is ready.
 */
function publicUrlOf(scope: Scope<Cloud>, api: PublicApi): string | undefined {
  const slots = allSlotsOf(scope, api).filter(({ isDesired }) => isDesired);
  const [preferred] = slots;
  if (preferred === undefined) return undefined;
  const published = urlInSpec(resourceOf(scope, api), api);
  const urlIfReady = (slot: Slot) => (checkSlot(scope, slot) === undefined ? urlOf(scope, slot) : undefined);
  if (published !== undefined && slots.some((slot) => urlOf(scope, slot) === published)) return published;
  return urlIfReady(preferred) ?? published;
}

function urlOf(scope: Scope<Cloud>, { method, api, live }: Slot): string | undefined {
  const desired = desiredIn(scope);
  const isService = method.field === 'service';
  const external = isService && live !== undefined ? externalAddressOf(live) : {};
  const host = hostsOf(api.id, desired)[0] ?? external.address;
  if (host === undefined) return undefined;
  const url = new URL(`${desired.scheme ?? (isService ? 'http' : 'https')}://${host}`);
  url.port = String(external.port ?? desired.port ?? '');
  return url.origin;
}

/** The first host is the one that is published. */
function hostsOf(id: string, { hosts, domains = [] }: PublicEndpoints): readonly string[] {
  return [...new Set([...(hosts?.[id] ?? []), ...domains.map((domain) => `${id}.${domain}`)])];
}

function desiredIn(scope: Scope<Cloud>): PublicEndpoints {
  return scope.cr.spec.endpoints?.public ?? {};
}

function resourceOf(scope: Scope<Cloud>, { kind, of }: PublicApi): KubeObject | undefined {
  return scope.lookup.get(kind.type, { namespace: scope.namespace, name: childName(scope, of) });
}

function urlInSpec(resource: KubeObject | undefined, { field }: PublicApi): string | undefined {
  return (resource?.['spec'] as Partial<Record<typeof field, string>> | undefined)?.[field];
}
