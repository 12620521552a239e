/** Checks the Gateway or IngressClass that the routes of a cloud refer to. */
import type { V1LabelSelector } from '@kubernetes/client-node';
import { ignoreApiError } from '../../../../kube/errors.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import {
  Builtin,
  HTTPRoute,
  ofType,
  type Condition,
  type KubeObject,
  type ResourceType,
} from '../../../../kube/object.ts';
import { matchesLabelSelector } from './objects.ts';
import { failed, formatNames, passed, warning, type Finding } from './result.ts';

interface Listener {
  name: string;
  protocol: string;
  hostname?: string;
  allowedRoutes?: { namespaces?: { from?: string; selector?: V1LabelSelector } };
}

const Gateway: ResourceType<KubeObject & { spec?: { listeners?: Listener[] }; status?: { conditions?: Condition[] } }> =
  {
    group: HTTPRoute.group,
    version: 'v1',
    kind: 'Gateway',
    plural: 'gateways',
    namespaced: true,
  };

const IngressClass: ResourceType = {
  ...Builtin.Ingress,
  kind: 'IngressClass',
  plural: 'ingressclasses',
  namespaced: false,
};

export async function checkGateways(
  client: KubeClient,
  namespace: string,
  objects: readonly KubeObject[],
): Promise<Finding[]> {
  const routes = objects.flatMap((object) => ofType(HTTPRoute, object)?.spec ?? []);
  const groups = Map.groupBy(routes, ({ parentRefs }) => JSON.stringify(parentRefs));
  return Promise.all([...groups.values()].map((group) => checkGateway(client, namespace, group)));
}

async function checkGateway(
  client: KubeClient,
  routeNamespace: string,
  routes: readonly NonNullable<HTTPRoute['spec']>[],
): Promise<Finding> {
  const { name = '', namespace = routeNamespace, sectionName } = routes[0]?.parentRefs?.[0] ?? {};
  const subject = `Gateway/${name} in namespace ${namespace}`;
  const gateway = await ignoreApiError(client.get(Gateway, { namespace, name }), 'NotFound');
  if (gateway === undefined)
    return failed(`${subject} does not exist.`, 'Create the Gateway, or correct spec.endpoints.public.gateway.');
  const listeners = (gateway.spec?.listeners ?? []).filter(
    (listener) => /^HTTPS?$/.test(listener.protocol) && listener.name === (sectionName ?? listener.name),
  );
  if (listeners.length === 0)
    return failed(
      `${subject} has no HTTP or HTTPS listener${sectionName === undefined ? '' : ` named ${sectionName}`}.`,
      'Add the listener, or correct spec.endpoints.public.gateway.',
    );
  const live = await ignoreApiError(client.get(Builtin.Namespace, { name: routeNamespace }), 'NotFound');
  const labels = { ...live?.metadata.labels, 'kubernetes.io/metadata.name': routeNamespace };
  const allowed = listeners.filter(({ allowedRoutes }) => {
    const { from = 'Same', selector = {} } = allowedRoutes?.namespaces ?? {};
    return from === 'Selector'
      ? matchesLabelSelector(selector, labels)
      : from === 'All' || namespace === routeNamespace;
  });
  if (allowed.length === 0)
    return failed(
      `${subject} allows no routes from Namespace/${routeNamespace}.`,
      'Include the namespace in allowedRoutes.namespaces of the listener.',
    );
  const unserved = routes
    .flatMap(({ hostnames = [] }) => hostnames)
    .filter(
      (host) =>
        !allowed.some(({ hostname = '*' }) =>
          hostname.startsWith('*') ? host.endsWith(hostname.slice(1)) : host === hostname,
        ),
    );
  if (unserved.length > 0)
    return failed(
      `${subject} has no listener for ${formatNames(unserved)}.`,
      'Change the hostname of the listener, or the domains and hosts in spec.endpoints.public.',
    );
  if (!gateway.status?.conditions?.some(({ type, status }) => type === 'Programmed' && status === 'True'))
    return failed(
      `${subject} is not Programmed.`,
      `Check that its controller is running, and run 'kubectl describe -n ${namespace} gateway/${name}'.`,
    );
  return passed(`${subject} is Programmed and allows the routes.`);
}

export async function checkIngressClasses(client: KubeClient, objects: readonly KubeObject[]): Promise<Finding[]> {
  const names = new Set(
    objects.flatMap((object) => ofType(Builtin.Ingress, object) ?? []).map(({ spec }) => spec?.ingressClassName),
  );
  if (names.size === 0) return [];
  // The sandbox does not serve this kind.
  const list = await ignoreApiError(client.list(IngressClass), 'NotFound');
  const classes = (list?.items ?? []).map(({ metadata }) => metadata);
  const defaultClass = classes.find(
    ({ annotations }) => annotations?.['ingressclass.kubernetes.io/is-default-class'] === 'true',
  );
  const existing = classes.map(({ name }) => name);
  const remedy = `Install an ingress controller, or set spec.endpoints.public.ingress.className. Existing classes: ${formatNames(existing)}.`;
  return [...names].map((name = defaultClass?.name) => {
    // Some controllers also serve Ingresses without a class.
    if (name === undefined) return warning('The cluster has no default IngressClass.', remedy);
    return existing.includes(name)
      ? passed(`IngressClass/${name} exists.`)
      : failed(`IngressClass/${name} does not exist.`, remedy);
  });
}
