import type { KubeObject } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { objectFor, selectorFor } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { applied } from '../applied.ts';
import { forEach } from '../several.ts';
import { backendsOf } from '../tls/backend-tls.ts';
import type { Cloud } from '../tls/cloud-tls.ts';
import { askedOf, type PublicApi, type PublicEndpoints } from './public-spec.ts';
import { outsideOf, ways, type Way } from './ways-in.ts';

/** How users reach the APIs of a cloud from outside of the cluster. */

/** What lets users in, an object for each API, by the way that the spec names. What is there of another way goes. */
export function publicChildren<Spec extends Cloud>(apis: readonly PublicApi[]): readonly Child<Spec>[] {
  return ways.map((way) =>
    forEach<Spec>({
      id: way.id,
      names: ({ endpoints }) =>
        endpoints?.public?.[way.field] === undefined ? [] : askedOf(apis, endpoints.public).map(({ id }) => id),
      child: (id, name) => entrance(way, id, name, apis),
    }),
  );
}

function entrance<Spec extends Cloud>(way: Way, id: string, name: string, apis: readonly PublicApi[]): Child<Spec> {
  const { type, suffix, annotations: annotationsFor, closed } = way;
  return applied<Spec>({
    id,
    suffix: suffix === undefined ? name : `${name}-${suffix}`,
    type,
    want: (scope, self) => {
      const api = apis.find((one) => one.id === name);
      const wanted = scope.cr.spec.endpoints?.public;
      if (api === undefined || wanted === undefined) throw new Error(`there is no way in to '${name}'`);
      const spec = way.spec(behind(scope, api, wanted), wanted);
      return { object: { ...objectFor(scope, self, id), spec }, told: annotationsFor?.(wanted) };
    },
    // Who leads users in fills in what else it needs.
    complete: (_, live) => live,
    judge: (scope, live) => {
      const at = `${live.kind}/${live.metadata.name}`;
      const [host] = hostsOf(name, scope.cr.spec.endpoints?.public);
      const found = closed(live, host);
      if (found === undefined)
        return {
          is: 'ready',
          settled: true,
          reason: OPEN,
          message: `${at} leads in`,
          learned: { settled: { [id]: OPEN } },
        };
      const settled = scope.record.settled[id] === OPEN;
      return { ...found, is: 'progressing', settled, message: `${at}: ${found.message}` };
    },
  });
}

const OPEN = 'Open';

function behind(scope: Scope<Cloud>, api: PublicApi, wanted: PublicEndpoints) {
  const { id, kind, of, workload, port, transfers } = api;
  const resource = { kind: kind.declaration.kind, name: childName(scope, of) };
  return {
    name: childName(scope, id),
    hosts: hostsOf(id, wanted),
    service: childName(resource, workload),
    port,
    backends: backendsOf(scope, api),
    transfers,
    selector: selectorFor(resource, workload),
  };
}

/** Fields by which the resource of this block is told where users reach it. */
export function endpointsOf(scope: Scope<Cloud>, apis: readonly PublicApi[], block: string): object {
  const own = askedOf(apis, scope.cr.spec.endpoints?.public).filter(({ of }) => of === block);
  const told = own.map((api) => [api.field, publicEndpointOf(scope, api)]);
  return Object.fromEntries(told.filter(([, url]) => url !== undefined));
}

/** The first is told to users. */
function hostsOf(id: string, { hosts: named, domains = [] }: PublicEndpoints = {}): readonly string[] {
  return [...new Set([...(named?.[id] ?? []), ...domains.map((domain) => `${id}.${domain}`)])];
}

/**
 * `https://glance.cloud.example.org`: where users reach this API. While the way there is closed it is what it was before:
 * nobody is sent where no one answers.
 */
function publicEndpointOf(scope: Scope<Cloud>, { id, kind, of, field: told }: PublicApi): string | undefined {
  const wanted = scope.cr.spec.endpoints?.public;
  const way = ways.find(({ field }) => wanted?.[field] !== undefined);
  if (wanted === undefined || way === undefined) return undefined;
  const { namespace } = scope;
  const name = childName(scope, id);
  const entry = way.suffix === undefined ? name : `${name}-${way.suffix}`;
  const live = scope.lookup.get(way.type, { namespace, name: entry });
  if (live !== undefined && way.closed(live, hostsOf(id, wanted)[0]) === undefined) return urlOf(id, wanted, live);
  const before = scope.lookup.get(kind.type, { namespace, name: childName(scope, of) })?.['spec'];
  return (before as Partial<Record<typeof told, string>> | undefined)?.[told];
}

function urlOf(id: string, wanted: PublicEndpoints, live: KubeObject): string {
  const outside = wanted.service === undefined ? {} : outsideOf(live);
  const { scheme = wanted.service === undefined ? 'https' : 'http' } = wanted;
  const url = new URL(`${scheme}://${hostsOf(id, wanted)[0] ?? outside.address}`);
  url.port = String(outside.port ?? wanted.port ?? '');
  return url.origin;
}
