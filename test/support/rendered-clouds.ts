/** The clouds that tests of rendered files share. Each test process deploys a cloud at most once. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { V1Container, V1PodSpec } from '@kubernetes/client-node';
import { parse } from 'yaml';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { cloudKinds } from '../../src/machines/index.ts';
import { createCephKeySecrets } from './ceph.ts';
import { isReady, namespace, createTestCluster, type TestCluster } from './test-cluster.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';

interface Sample {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: object;
}

/** The workloads, Pod specs and Secrets that the operator creates for a cloud. */
export interface RenderedCloud {
  readonly workloads: readonly KubeObject[];
  readonly networkPolicies: readonly KubeObject[];
  /** The Pod specs, each paired with the `Kind/name` of its workload. */
  readonly pods: readonly (readonly [string, V1PodSpec])[];
  /** The decoded Secret data, by Secret name and then by key. */
  readonly secrets: ReadonlyMap<string, Readonly<Record<string, string>>>;
}

const clustered = {
  availability: 'HA',
  mariadb: { spread: 'Preferred' },
  rabbitmq: { spread: 'Preferred' },
  ovnNetwork: { spread: 'Preferred' },
  keystone: { lockoutPolicy: {} },
  glance: { rbd: {}, imageImport: {} },
  nova: {},
  endpoints: { public: { domains: ['example.org'], service: { type: 'NodePort', backendTLS: false }, consoles: true } },
};

const sixCores = { limits: { cpu: 6 } };
const publicBarbican = { file: 'cinder.conf', section: 'barbican', key: 'barbican_endpoint_type', value: 'public' };
const customized = {
  region: 'north',
  networkPolicy: {},
  keystone: { resources: sixCores },
  nova: { virtType: 'fake', resources: sixCores },
  glance: { resources: sixCores, apiWorkers: 3 },
  neutron: { apiWorkers: 5 },
  cinder: { backup: {}, extraConfig: [{ ...publicBarbican, components: ['scheduler'] }] },
};

const privileged = { ...defaultOperatorConfig, allowPrivileged: true };
const ipv6 = { ...privileged, ipFamily: 'IPv6' } as const;

/** Each cloud costs several seconds. Add a setting to an existing cloud before you add a cloud. */
const clouds = {
  single: () => renderControlPlane({ cinder: { backup: {} } }),
  singleIPv6: () => renderControlPlane({}, ipv6),
  clustered: () => renderControlPlane(clustered, privileged),
  clusteredIPv6: () => renderControlPlane(clustered, ipv6),
  customized: () => renderControlPlane(customized),
  defaultNovaDriver: () => renderControlPlane({ nova: {} }),
  release2025_2: () => renderControlPlane({ release: '2025.2' }),
  standalone: renderSamples,
};

type CloudName = keyof typeof clouds;
const rendered = new Map<CloudName, Promise<RenderedCloud>>();

/** Returns the objects of a shared cloud, which the caller must not change. Rejects if the cloud is never Ready. */
export function renderCloud(name: CloudName): Promise<RenderedCloud> {
  return rendered.getOrInsertComputed(name, () => clouds[name]());
}

/** Applies the samples of all standalone kinds to a simulated cluster. */
async function renderSamples(): Promise<RenderedCloud> {
  const cluster = await createTestCluster();
  const operator = await cluster.start();
  await createCephKeySecrets(cluster.admin, namespace);
  const files = (await readdir('samples')).filter((file) => /^(?!controlplane-|kustomization).*\.yaml$/.test(file));
  const resources = await Promise.all(
    files.map(async (file) => parse(await readFile(join('samples', file), 'utf8')) as Sample),
  );
  const standaloneKinds = cloudKinds.map(({ type }) => type.kind).filter((kind) => kind !== 'OpenStackControlPlane');
  const missing = standaloneKinds.filter((kind) => !resources.some((resource) => resource.kind === kind));
  if (missing.length > 0) throw new Error(`samples/ has no sample for ${missing.join(', ')}`);
  // Deploys RabbitMQ first, so that the broker enables TLS before any Job runs. A Job that ran earlier would be checked
  // against config files that it never read.
  const broker = resources.filter(({ kind }) => kind === 'RabbitMQ');
  for (const { kind, metadata, spec } of broker) await cluster.apply(kind, metadata.name, spec);
  await cluster.clock.advanceUntil(() =>
    broker.every(({ kind, metadata }) => isReady(cluster.cr(kind, metadata.name))),
  );
  for (const { kind, metadata, spec } of resources) await cluster.apply(kind, metadata.name, spec);
  const areReady = () => resources.every(({ kind, metadata }) => isReady(cluster.cr(kind, metadata.name)));
  if (!(await cluster.clock.advanceUntil(areReady, 1_200_000))) {
    const waiting = resources.filter(({ kind, metadata }) => !isReady(cluster.cr(kind, metadata.name)));
    const statuses = waiting.map(({ kind, metadata }) => [kind, cluster.cr(kind, metadata.name)?.['status']]);
    throw new Error(`never Ready: ${JSON.stringify(statuses, undefined, 1)}`);
  }
  // Delete the OVN northbound data, so that Neutron runs its OVN sync Job. A new deployment never creates that Job.
  await cluster.admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-ovn-nb-db-0' });
  await cluster.admin.delete(Builtin.Pod, { namespace, name: 'ovn-nb-db-0' });
  const isResynced = () => cluster.get(Builtin.Job, 'neutron-ovn-sync') !== undefined && areReady();
  if (!(await cluster.clock.advanceUntil(isResynced, 600_000))) throw new Error('the OVN sync did not complete');
  operator.kill();
  return collectAndStop(cluster);
}

/** Deploys the control plane sample with all services as `cloud`. `overrides` replaces top-level fields of its spec. */
async function renderControlPlane(overrides: object, settings = defaultOperatorConfig): Promise<RenderedCloud> {
  const cluster = await createTestCluster();
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  if (settings.allowPrivileged)
    await cluster.admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels } });
  const operator = await cluster.start({ settings });
  await createCephKeySecrets(cluster.admin, namespace);
  const { kind, spec } = parse(await readFile('samples/controlplane-all-services.yaml', 'utf8')) as Sample;
  await cluster.apply(kind, 'cloud', { ...spec, ...overrides });
  if (!(await cluster.clock.advanceUntil(() => isReady(cluster.cr(kind, 'cloud')), 1_200_000)))
    throw new Error(`never Ready: ${JSON.stringify(cluster.cr(kind, 'cloud')?.['status'])}`);
  operator.kill();
  return collectAndStop(cluster);
}

/** Returns the workloads and Secrets of a simulated cluster, and stops it. */
async function collectAndStop(cluster: TestCluster): Promise<RenderedCloud> {
  const workloads = await Promise.all(
    [Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet, Builtin.Job].map(
      async (type) => (await cluster.admin.list<KubeObject>(type)).items,
    ),
  );
  const secrets = (await cluster.admin.list(Builtin.Secret)).items.map(({ metadata, data = {} }) => {
    return [metadata.name, Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]))] as const;
  });
  const { items: networkPolicies } = await cluster.admin.list<KubeObject>(Builtin.NetworkPolicy);
  cluster.world.stop();
  const pods = workloads.flat().map((workload) => {
    const { template } = workload['spec'] as { template: { spec: V1PodSpec } };
    return [`${workload.kind}/${workload.metadata.name}`, template.spec] as const;
  });
  return { workloads: workloads.flat(), networkPolicies, pods, secrets: new Map(secrets) };
}

/**
 * Returns the contents of a container's Secret files, keyed by mount path. A directory mount also has an empty entry
 * for the directory itself.
 */
export function mountedSecretFiles(
  container: V1Container,
  { volumes = [] }: V1PodSpec,
  { secrets }: RenderedCloud,
): Map<string, string> {
  const files = (container.volumeMounts ?? []).flatMap(({ name, mountPath, subPath }): [string, string][] => {
    const secret = volumes.find((volume) => volume.name === name)?.secret?.secretName;
    const data = secrets.get(secret ?? '') ?? {};
    if (secret === undefined) return [];
    if (subPath !== undefined) return [[mountPath, data[subPath] ?? '']];
    return [
      [mountPath, ''],
      ...Object.entries(data).map(([key, text]): [string, string] => [`${mountPath}/${key}`, text]),
    ];
  });
  return new Map(files);
}

/** Returns the WSGI applications in the generated uWSGI configs, as `module:application`. */
export function listWsgiApplications({ secrets }: RenderedCloud): string[] {
  const texts = [...secrets.values()].flatMap((data) => Object.values(data));
  return texts.flatMap((text) => [...text.matchAll(/^module = (\S+)$/gm)].map(([, application = '']) => application));
}
