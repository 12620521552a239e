/** Finds out what a simulated cloud offers from its built-in objects. It reads no custom resource. */
import { Builtin, ofType, type KubeObject, type Pod, type ResourceType } from '../../src/kube/object.ts';
import { isReady, namespace, type TestCluster } from './test-cluster.ts';

type Cluster = Pick<TestCluster, 'world'>;

const list = <T extends KubeObject>({ world }: Cluster, type: ResourceType<T>): T[] =>
  world.api.store.list(type, type.namespaced ? namespace : undefined).flatMap((each) => ofType(type, each) ?? []);

const listReadyPods = (cluster: Cluster): Pod[] =>
  list(cluster, Builtin.Pod).filter((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined);

const selects = (selector: Record<string, string> = {}, { metadata }: KubeObject): boolean =>
  Object.entries(selector).every(([key, value]) => metadata.labels?.[key] === value);

const envOf = ({ spec }: Pod, name: string): string =>
  spec?.containers.flatMap(({ env = [] }) => env).find((each) => each.name === name)?.value ?? '';

/** Returns the Services of the APIs and the servers that have a ready Pod. */
export function listServingServices(cluster: Cluster): string[] {
  const pods = listReadyPods(cluster);
  return list(cluster, Builtin.Service).flatMap(({ metadata: { name }, spec }) =>
    /-(api|server|mariadb|rabbitmq|[ns]b-db)$/.test(name) && pods.some((pod) => selects(spec?.selector, pod))
      ? name
      : [],
  );
}

function isInRange(address: string, cidr: string): boolean {
  const [network = '', length] = cidr.split('/');
  const toBits = (text: string) => text.split('.').map((part) => Number(part).toString(2).padStart(8, '0'));
  return toBits(address)
    .join('')
    .startsWith(toBits(network).join('').slice(0, Number(length)));
}

/** Returns the nodes that the policies allow to connect to RabbitMQ and to the OVN southbound database. */
function listAdmittedNodes(cluster: Cluster, pods: readonly Pod[]): string[] {
  const rules = list(cluster, Builtin.NetworkPolicy).flatMap(({ spec }) => spec?.ingress ?? []);
  const admits = (address: string, port: number): boolean =>
    rules.some((rule) => {
      const { from } = rule as { from?: { ipBlock?: { cidr: string } }[] };
      const hasSource = from?.some(({ ipBlock }) => ipBlock && isInRange(address, ipBlock.cidr)) ?? true;
      return hasSource && rule.ports?.some((each) => each.port === port);
    });
  return list(cluster, Builtin.Node).flatMap(({ metadata: { name }, status }) => {
    const hasAgent = pods.some(({ spec }) => spec?.hostNetwork && spec.nodeName === name);
    return hasAgent && [5671, 6642].every((port) => admits(status?.addresses?.[0]?.address ?? '', port)) ? name : [];
  });
}

/** Returns the Ceph pools in the configuration of the workloads. */
function listPools(cluster: Cluster, pods: readonly Pod[]): string[] {
  const mounted = new Set(pods.flatMap(({ spec }) => spec?.volumes?.map(({ secret }) => secret?.secretName)));
  return list(cluster, Builtin.Secret).flatMap(({ metadata: { name }, data = {} }) => {
    const text = mounted.has(name) ? Object.values(data).map(atob).join('\n') : '';
    const [, fsid] = /^fsid = (\S+)/m.exec(text) ?? [];
    return Array.from(text.matchAll(/^(?:rbd_store|rbd|images_rbd)_pool = (\S+)/gm), ([, pool]) => `${fsid}/${pool}`);
  });
}

/** Returns one line for each thing that users can use now. Gateways are numbered, because they replace each other. */
export function listOffers(cluster: Cluster): Set<string> {
  const pods = listReadyPods(cluster);
  const connections = pods.flatMap((pod) => {
    const networks = envOf(pod, 'MAPPINGS').match(/(?<=^| )[^:]+/g) ?? [];
    const roles = envOf(pod, 'CMS_OPTIONS').includes('enable-chassis-as-gw') ? ['gateway', 'bridge'] : ['bridge'];
    return networks.flatMap((network) => roles.map((role) => `${role} ${network}`));
  });
  const hypervisors = pods.filter(({ spec }) => spec?.containers.some(({ name }) => name === 'nova-compute'));
  const hosts = list(cluster, Builtin.Ingress).flatMap(({ spec }) =>
    (spec?.rules ?? []).map(({ host }) => `${spec?.tls ? 'https' : 'http'}://${host}`),
  );
  return new Set([
    ...listServingServices(cluster).map((name) => `service ${name}`),
    ...hosts.map((url) => `url ${url}`),
    ...connections.toSorted().map((each, index, all) => `${each} ${index - all.indexOf(each) + 1}`),
    ...hypervisors.map(({ spec }) => `compute ${spec?.nodeName}`),
    ...listAdmittedNodes(cluster, pods).map((name) => `admitted ${name}`),
    ...listPools(cluster, pods).map((pool) => `pool ${pool}`),
    ...list(cluster, Builtin.PersistentVolumeClaim).map(({ metadata }) => `data ${metadata.name} ${metadata.uid}`),
  ]);
}

/** Starts to observe a cluster. The result returns what was interrupted in the meantime, and what is lost now. */
export function observeHarm(cluster: Cluster): () => { interrupted: string[]; lost: string[]; hasChanged: boolean } {
  const [offers, services] = [listOffers(cluster), listServingServices(cluster)];
  const [interrupted, dropped] = [new Set<string>(), new Set<string>()];
  let hasChanged = false;
  cluster.world.api.store.subscribe(undefined, ({ type, object, previous }) => {
    const { name, ownerReferences: [owner] = [] } = object.metadata;
    hasChanged ||= object.kind !== 'Lease' && type === 'MODIFIED' && object['spec'] !== previous?.['spec'];
    if (object.kind === 'Job' && name.endsWith('-db-drop')) dropped.add(`data ${name}`);
    if (object.kind !== 'Pod') return;
    if (type === 'DELETED' && /-ovn-(ovs|controller)/.test(owner?.name ?? '')) interrupted.add(owner!.name);
    const serving = listServingServices(cluster);
    for (const service of services) if (!serving.includes(service)) interrupted.add(service);
  });
  return () => {
    const remaining = listOffers(cluster);
    const lost = [...offers, ...dropped].filter((each) => !remaining.has(each));
    return { interrupted: [...interrupted], lost, hasChanged };
  };
}
