import { BackendTLSPolicy, Builtin, type KubeObject } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { hasOwn, objectFor } from '../../engine/ownership.ts';
import { tlsPort } from '../../engine/reached.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { applied, type Judgement } from '../applied.ts';
import { allSlotsOf, type Slot } from '../openstack/exposure-slots.ts';
import { gatewayMethod } from '../openstack/exposure.ts';
import { askedOf, type PublicApi } from '../openstack/public-spec.ts';
import { optional } from '../optional.ts';
import { currentOf, type Said } from '../said.ts';
import { forEach } from '../several.ts';
import { isCalledByTLS } from './api-tls.ts';
import { bundleOf } from './bundle.ts';
import { certificateOf, isReadyNow, securedOf, type Cloud } from './cloud-tls.ts';

/**
 * A gateway calls the APIs by TLS. It says whether it can only of a port that a route leads to, and one that cannot would
 * turn all users away there. So a route first names that port with the weight 0, and goes over once the policy is accepted.
 */

/** Port → weight, for the route to this API. */
export function backendsOf(scope: Scope<Cloud>, api: PublicApi): readonly (readonly [number, number])[] {
  const { port } = api;
  const live = liveOf(scope, api);
  if (live === undefined || !isCalledByTLS(securedOf(live))) return [[port, 1]];
  const policy = scope.lookup.get(BackendTLSPolicy, refOf(scope, api));
  const isOver =
    securedOf(live).tls?.mode === 'Required' ||
    // Not back before the other port is open again.
    (routeByTLS(scope, api) !== undefined && (isAsked(scope) || !isReadyNow(live))) ||
    (isAsked(scope) && policy !== undefined && judge(policy).is === 'ready');
  if (isOver) return [[tlsPort(port), 1]];
  return [[port, 1], ...(isAsked(scope) ? [[tlsPort(port), 0] as const] : [])];
}

/** Whether who comes from outside still needs the ports without TLS. */
export function needsPlain(scope: Scope<Cloud>, apis: readonly PublicApi[]): boolean {
  if (scope.cr.spec.endpoints?.public !== undefined && !isAsked(scope)) return true;
  // An obsolete route is no longer updated, so it may still name the plaintext port.
  const usesPlainPort = ({ method, api, live, isDesired }: Slot): boolean =>
    method !== gatewayMethod || (!isDesired && !usesTlsPort(live, api));
  if (apis.some((api) => allSlotsOf(scope, api).some(usesPlainPort))) return true;
  if (apis.some((api) => securedOf(liveOf(scope, api)).tls?.mode === 'Required')) return false;
  return askedOf(apis, scope.cr.spec.endpoints?.public).some((api) => {
    const route = routeByTLS(scope, api);
    return route === undefined || !acceptance(route).some(({ status }) => status === 'True');
  });
}

/** Whom the gateway is to trust, and a policy for each API that says so. */
export function backendChildren(apis: readonly PublicApi[]): readonly Child<Cloud>[] {
  const unlessUsed = (scope: Scope<Cloud>, some: readonly PublicApi[]) => {
    const isUsed = (api: PublicApi): boolean =>
      routesOf(scope, api).some(({ live }) => usesTlsPort(live, api)) ||
      (isAsked(scope) &&
        askedOf([api], scope.cr.spec.endpoints?.public).length > 0 &&
        isCalledByTLS(securedOf(liveOf(scope, api))));
    return some.some(isUsed) ? undefined : { reason: 'NotNeeded', message: 'No Gateway connects to the APIs over TLS' };
  };
  const trusted = applied<Cloud>({
    id: trustedId,
    type: Builtin.ConfigMap,
    want: (scope, self) => {
      const bundles = apis.flatMap((api) => {
        const live = liveOf(scope, api);
        const { caBundle, nextCABundle } = securedOf(live).tls ?? {};
        return [certificateOf(live)?.caBundle, caBundle, nextCABundle];
      });
      return { object: { ...objectFor(scope, self, self.id), data: { 'ca.crt': bundleOf(...bundles) } } };
    },
  });
  return [
    optional(trusted, (scope) => unlessUsed(scope, apis)),
    forEach<Cloud>({
      id: 'backend-tls',
      names: () => apis.map(({ id }) => id),
      child: (id, name) => {
        const own = apis.filter((api) => api.id === name);
        return optional(policyFor(id, name, `${own[0]?.of}-${own[0]?.workload}`), (scope) => unlessUsed(scope, own));
      },
    }),
  ];
}

const trustedId = 'ca-bundle';

function policyFor(id: string, api: string, service: string): Child<Cloud> {
  return applied<Cloud>({
    id,
    suffix: api,
    type: BackendTLSPolicy,
    want: (scope, self) => {
      const by = { kind: 'ConfigMap', name: childName(scope, trustedId) };
      // A stranger's of that name would say whom the gateway trusts.
      if (!hasOwn(scope, { id: trustedId, type: Builtin.ConfigMap, holds: 'nothing', name: by.name }))
        return { unknown: { reason: 'Waiting', message: `ConfigMap/${by.name} does not exist yet`, by } };
      const name = childName(scope, service);
      const spec = {
        targetRefs: [{ group: '', kind: 'Service', name, sectionName: 'api-tls' }],
        validation: {
          hostname: `${name}.${scope.namespace}.svc`,
          caCertificateRefs: [{ group: '', ...by }],
        },
      };
      return { object: { ...objectFor(scope, self, id), spec } };
    },
    complete: (_, live) => live,
    judge: (_, live) => judge(live),
  });
}

function judge(policy: KubeObject): Judgement {
  const at = `BackendTLSPolicy/${policy.metadata.name}`;
  const said = acceptance(policy);
  const no = said.find(({ status }) => status !== 'True');
  if (said.length > 0 && no === undefined)
    return { is: 'ready', settled: true, reason: 'Ready', message: `${at} is accepted` };
  const why =
    no === undefined
      ? 'no Gateway has accepted the BackendTLSPolicy yet'
      : `the Gateway did not accept the BackendTLSPolicy: ${no.reason}: ${no.message}`;
  return { is: 'progressing', settled: true, reason: 'PolicyNotAccepted', message: `${at}: ${why}` };
}

/** What gateways say of a route or a policy. */
function acceptance(live: KubeObject): readonly Said[] {
  const { parents = [], ancestors = parents } = (live['status'] ?? {}) as Record<string, { conditions?: Said[] }[]>;
  return ancestors.flatMap(({ conditions = [] }) => currentOf(live, conditions, 'Accepted'));
}

function isAsked({ cr: { spec } }: Scope<Cloud>): boolean {
  const gateway = spec.endpoints?.public?.gateway;
  return spec.tls.enabled && gateway !== undefined && gateway.backendTLS !== false;
}

/** The route of the API, where it has gone over. */
function routeByTLS(scope: Scope<Cloud>, api: PublicApi): KubeObject | undefined {
  const route = routesOf(scope, api).find(({ isDesired }) => isDesired)?.live;
  return usesTlsPort(route, api) ? route : undefined;
}

function routesOf(scope: Scope<Cloud>, api: PublicApi): readonly Slot[] {
  return allSlotsOf(scope, api).filter(({ method }) => method === gatewayMethod);
}

function usesTlsPort(route: KubeObject | undefined, api: PublicApi): boolean {
  const { rules } = (route?.['spec'] ?? {}) as { rules?: { backendRefs?: { port?: number }[] }[] };
  return rules?.[0]?.backendRefs?.[0]?.port === tlsPort(api.port);
}

function liveOf(scope: Scope<Cloud>, api: PublicApi): KubeObject | undefined {
  return scope.lookup.get(api.kind.type, { namespace: scope.namespace, name: childName(scope, api.of) });
}

function refOf(scope: Scope<Cloud>, { id }: PublicApi) {
  return { namespace: scope.namespace, name: childName(scope, id) };
}
