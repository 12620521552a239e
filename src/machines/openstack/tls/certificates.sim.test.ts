// Load node:tls first to work around a bug in Node 26. An earlier call to `X509Certificate.toLegacyObject` would leave
// node:tls incomplete for the whole process.
import 'node:tls';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { V1PodSpec, V1PodStatus } from '@kubernetes/client-node';
import { afterEach, describe, expect, it } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../test/support/ceph.ts';
import { createTestCa } from '../../../../test/support/certificates.ts';
import {
  conditionOf,
  isReady,
  createReadyCluster,
  type ResourceManifest,
  type TestCluster,
} from '../../../../test/support/test-cluster.ts';
import { installStubCrd } from '../../../../test/support/install-crd.ts';
import { mentioning } from '../../../../test/support/messages.ts';
import { Builtin, Certificate, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { defaultOperatorConfig } from '../operator.ts';

const dayMs = 86_400_000;
const minimalSpec = { ovnNetwork: {}, nova: { virtType: 'fake' }, tls: { enabled: true } };
const haSpec = { ...minimalSpec, availability: 'HA' };
const nodes = ['a', 'b', 'c'].map((name) => ({ name }));
const galera = { galeraEnabled: true, replicas: 3 };
const keystoneStack = (tls?: object): ResourceManifest[] => [
  ['MariaDB', 'mariadb', galera],
  ['Memcached', 'memcached'],
  ['Keystone', 'keystone', tls === undefined ? {} : { tls }],
];

let cloud: TestCluster;
let resources: readonly ResourceManifest[];
let stopOperator: () => void;

async function start(manifests: readonly ResourceManifest[], downtime = 0): Promise<void> {
  resources = manifests;
  cloud = await createReadyCluster(manifests, { nodes });
  await cloud.clock.advance(downtime);
  await startOperator();
}

async function startOperator(settings = defaultOperatorConfig): Promise<void> {
  const operator = await cloud.start({ settings });
  stopOperator = () => operator.kill();
}

afterEach(() => {
  stopOperator();
  cloud.world.stop();
});

const list = (type: ResourceType = Builtin.Pod) => cloud.world.api.store.list(type, 'default');
const serverPods = () => list().filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind !== 'Job');
const dataOf = (secret: string): Record<string, string> =>
  Object.fromEntries(
    Object.entries(cloud.get(Builtin.Secret, secret)?.['data'] ?? {}).map(([key, value]) => [
      key,
      atob(value as string),
    ]),
  );
const certificateIn = (secret: string) => new X509Certificate(dataOf(secret)['tls.crt'] ?? '');
const secretsWithCertificates = () =>
  list(Builtin.Secret)
    .map(({ metadata }) => metadata.name)
    .filter((name) => /-(tls|transport|ca|chassis|authority)$/.test(name));

const parsed = new Map<string, X509Certificate>();

function certificatesIn(text: string): X509Certificate[] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => parsed.get(block) ?? parsed.set(block, new X509Certificate(block)).get(block)!);
}

async function writeSecret(name: string, texts: Readonly<Record<string, string | null>>): Promise<void> {
  const metadata = { namespace: 'default', name };
  const data = Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, text === null ? null : btoa(text)]));
  if (cloud.get(Builtin.Secret, name) !== undefined) await cloud.admin.mergePatch(Builtin.Secret, metadata, { data });
  else await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
}

function annotate(kind: string, name: string, annotation: string, value: string | null) {
  const patch = { metadata: { annotations: { [`openstack.k8s.io/${annotation}`]: value } } };
  return cloud.admin.mergePatch(cloud.typeOf(kind), { namespace: 'default', name }, patch);
}

/** Returns the contents of all Secret files that are mounted in a Pod. */
function mountedFiles(pod: KubeObject): string[] {
  const { containers, volumes = [] } = pod['spec'] as V1PodSpec;
  return containers
    .flatMap(({ volumeMounts = [] }) => volumeMounts)
    .flatMap(({ name, subPath }) => {
      const { secretName = '', items } = volumes.find((volume) => volume.name === name)?.secret ?? {};
      const keys = items?.map(({ key }) => key) ?? (subPath === undefined ? undefined : [subPath]);
      return Object.entries(dataOf(secretName)).flatMap(([key, text]) => (keys?.includes(key) === false ? [] : text));
    });
}

/**
 * Tracks the certificates that each Pod mounted at startup. A CA change must not rely on a reload. The
 * data comes from the Secrets, not from the operator's annotation. `failures` lists the client and server pairs that
 * use different generations of a CA.
 */
function trackPods() {
  const loaded = new Map<string | undefined, { pod: string; certificates: X509Certificate[] }>();
  const failures = new Set<string>();
  const caName = (subject: string): string => subject.replace(/@\d+$/, '');
  let running: { pod: string; certificates: X509Certificate[] }[] = [];
  let lastPodUids = '';
  const check = (): void => {
    const pods = serverPods();
    const uids = pods.map(({ metadata }) => metadata.uid).join();
    if (uids === lastPodUids) return;
    lastPodUids = uids;
    running = pods.map((pod) => {
      const { uid, name } = pod.metadata;
      const entry = loaded.get(uid) ?? { pod: name, certificates: mountedFiles(pod).flatMap(certificatesIn) };
      loaded.set(uid, entry);
      return entry;
    });
    const leaves = running.flatMap(({ pod, certificates }, index) => {
      // Do not check the API certificate of terminating Pods, which get no new connections. Also skip it for the
      // console proxy, which reloads it for each connection.
      const servesApi = pods[index]?.metadata.deletionTimestamp === undefined && !pod.includes('novncproxy');
      return certificates
        .filter(({ ca, issuer }) => !ca && (servesApi || !issuer.includes('authority')))
        .map(({ issuer }) => ({ pod, issuer }));
    });
    for (const client of running) {
      // Keystone calls no API. It has the CA of the APIs only because that CA is in the Secret of its own certificate.
      const callsApis = !client.pod.includes('keystone-api');
      const trusted = client.certificates
        .filter(({ ca, subject }) => ca && (callsApis || !subject.includes('authority')))
        .map(({ subject }) => subject);
      for (const { pod, issuer } of leaves)
        if (trusted.map(caName).includes(caName(issuer)) && !trusted.includes(issuer))
          failures.add(`${client.pod} → ${pod}`);
    }
  };
  check();
  /** Returns the Pods that still use a replaced certificate. */
  const outdated = (): string[] => {
    const current = new Set(secretsWithCertificates().map((name) => certificateIn(name).fingerprint));
    const isReplaced = ({ fingerprint }: X509Certificate) => !current.has(fingerprint);
    const withOldLeaf = serverPods().filter((pod) =>
      cloud.world.kubelet.loadedCertificates(pod).some(({ pem }) => certificatesIn(pem).some(isReplaced)),
    );
    // Skip the CAs of the console proxy, which reloads the Secret of the API certificate for each connection.
    const withOldCA = running.filter(
      ({ pod, certificates }) =>
        !pod.includes('novncproxy') && certificates.some((each) => each.ca && isReplaced(each)),
    );
    return [...withOldLeaf.map(({ metadata }) => metadata.name), ...withOldCA.map(({ pod }) => pod)];
  };
  return { check, failures, outdated };
}

/**
 * Runs the simulation for an hour, and expects all resources to be Ready and all Pods to have the current certificates.
 */
async function converge(tracker: ReturnType<typeof trackPods>, onStep = () => {}): Promise<void> {
  await cloud.clock.advanceUntil(() => {
    tracker.check();
    onStep();
    return false;
  });
  for (const [kind, name] of resources)
    expect(conditionOf(cloud.cr(kind, name), 'Ready')).toMatchObject({ status: 'True' });
  expect(tracker.outdated()).toEqual([]);
}

/** Lets time pass while the operator is not running. */
async function advanceWithOperatorStopped(ms: number): Promise<void> {
  stopOperator();
  await cloud.clock.advance(ms);
  await startOperator();
}

const serials = (names: readonly string[]) => names.map((name) => certificateIn(name).serialNumber);
const isPodReady = ({ metadata, status }: KubeObject) =>
  metadata.deletionTimestamp === undefined && isReady({ status } as unknown as KubeObject);
const readyMembers = (set: string) =>
  list().filter((pod) => pod.metadata.ownerReferences?.[0]?.name === set && isPodReady(pod)).length;

/** Returns the container IDs of the servers that reload their certificates. */
const infrastructureContainers = () =>
  serverPods()
    .filter(({ metadata }) => /^c-(mariadb|rabbitmq|memcached|ovn)-/.test(metadata.name))
    .flatMap(({ status }) => (status as V1PodStatus).containerStatuses?.map(({ containerID }) => containerID));

describe('the certificates of a control plane', () => {
  const manifests: ResourceManifest[] = [['OpenStackControlPlane', 'c', haSpec]];
  const sets = ['c-mariadb', 'c-rabbitmq', 'c-ovn-nb-db', 'c-ovn-sb-db'];
  const secretsByRole = (isCA: boolean) => secretsWithCertificates().filter((name) => certificateIn(name).ca === isCA);

  it('gives no workload or Job access to a CA key', async () => {
    const settings = { ...defaultOperatorConfig, allowPrivileged: true };
    await start(manifests);
    stopOperator();
    await startOperator(settings);
    const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
    await cloud.admin.mergePatch(Builtin.Namespace, { name: 'default' }, { metadata: { labels } });
    await createCephKeySecrets(cloud.admin, 'default');
    const services = { barbican: {}, cinder: {}, heat: {}, horizon: {}, ceph: testCeph };
    await cloud.admin.mergePatch(
      cloud.typeOf('OpenStackControlPlane'),
      { namespace: 'default', name: 'c' },
      { spec: services },
    );
    const areReady = () =>
      ['Barbican', 'Cinder', 'Heat', 'Horizon'].every((kind) => isReady(list(cloud.typeOf(kind))[0]));
    expect(await cloud.clock.advanceUntil(areReady)).toBe(true);
    // Create a second Nova resource, so that the test also covers the certificates of libvirt compute nodes and
    // consoles.
    const nova = {
      ...(cloud.cr('Nova', 'c-nova')?.['spec'] as object),
      consoleEndpoint: 'https://console.example.org',
    };
    await cloud.apply('Nova', 'd-nova', { ...nova, virtType: 'kvm', computeReplicas: undefined });
    expect(await cloud.clock.advanceUntil(() => cloud.get(Builtin.DaemonSet, 'd-nova-compute') !== undefined)).toBe(
      true,
    );
    const secrets = list(Builtin.Secret).map(
      ({ metadata }) => [metadata.name, Object.values(dataOf(metadata.name))] as const,
    );
    const cas = secrets.flatMap(([, texts]) => texts.flatMap(certificatesIn)).filter(({ ca }) => ca);
    const isCAKey = (text: string) =>
      text.includes('PRIVATE KEY') && cas.some((ca) => ca.checkPrivateKey(createPrivateKey(text)));
    const withCAKey = secrets.filter(([, texts]) => texts.some(isCAKey)).map(([name]) => name);
    const workloads = [Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet, Builtin.Job, Builtin.Pod].flatMap(
      list,
    );
    const exposed = workloads.flatMap(({ metadata, spec }) =>
      withCAKey.filter((name) => JSON.stringify(spec).includes(`"${name}"`)).map((name) => `${metadata.name}: ${name}`),
    );
    expect(exposed).toEqual([]);
    // A Pod could also create a CA, or derive its key from a shared seed. It would need code that signs certificates.
    const signsCertificates = /CertificateBuilder|OpenSSL\.crypto|\bcerttool\b|\bopenssl (req|x509|ca)\b/;
    const programs = [
      ...secrets,
      ...workloads.map(({ metadata, spec }) => [metadata.name, [JSON.stringify(spec)]] as const),
    ];
    expect(
      programs.filter(([, texts]) => texts.some((text) => signsCertificates.test(text))).map(([name]) => name),
    ).toEqual([]);
    expect(withCAKey).toEqual(
      expect.arrayContaining(['transport', 'libvirt-tls', 'qemu-tls'].map((id) => `d-nova-${id}-ca`)),
    );
    expect(list(Builtin.DaemonSet).map(({ metadata }) => metadata.name)).toContain('c-ovn-controller');
  });

  it('has leaf certificates of 90 days with distinct names and an extended key usage', async () => {
    await start(manifests);
    const days = ({ validFromDate, validToDate }: X509Certificate) =>
      Math.round((+validToDate - +validFromDate) / dayMs);
    const leaves = secretsByRole(false).map(certificateIn);
    expect(leaves.map(days)).toEqual(Array(13).fill(90));
    expect(secretsByRole(true).map(certificateIn).map(days)).toEqual(Array(9).fill(3650));
    expect(new Set(leaves.map(({ subject }) => subject)).size).toBe(leaves.length);
    const [serverAuth, clientAuth] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];
    for (const name of secretsByRole(false))
      expect(certificateIn(name).keyUsage).toEqual(
        /-(transport|chassis)$|-memcached-/.test(name) ? [serverAuth, clientAuth] : [serverAuth],
      );
  });

  it('renews every leaf certificate after 60 days without restarting a database, a broker, a cache or OVN', async () => {
    await start(manifests);
    const [leaves, cas] = [secretsByRole(false), secretsByRole(true)];
    const [before, casBefore, tracker] = [serials(leaves), serials(cas), trackPods()];
    const containers = infrastructureContainers();
    await advanceWithOperatorStopped(60 * dayMs - 1_200_000);
    await cloud.clock.advance(60_000);
    expect(serials(leaves)).toEqual(before);
    let minReadyMembers = 3;
    await converge(tracker, () => (minReadyMembers = Math.min(minReadyMembers, ...sets.map(readyMembers))));
    expect(serials(leaves).filter((serial) => before.includes(serial))).toEqual([]);
    expect(serials(cas)).toEqual(casBefore);
    expect(minReadyMembers).toBe(3);
    expect(infrastructureContainers()).toEqual(containers);
  });

  it('recovers from the restarts of cluster members that cannot reload a certificate', async () => {
    await start([['MariaDB', 'c-mariadb', galera]]);
    cloud.world.overridePodBehavior(() => true, { reloadFails: true });
    const [containers, tracker] = [infrastructureContainers(), trackPods()];
    await annotate('MariaDB', 'c-mariadb', 'rotate', 'tls=1');
    await cloud.clock.advance(60_000);
    expect(tracker.outdated()).toHaveLength(3);
    await converge(tracker);
    expect(infrastructureContainers().filter((id) => !containers.includes(id))).toHaveLength(3);
  });

  it('rolls over every CA before it expires, and no Pod rejects another at any time', async () => {
    await start(manifests);
    // Advance to shortly before the CAs are due for renewal, and let the operator renew the leaf certificates first.
    await advanceWithOperatorStopped(2440 * dayMs);
    await converge(trackPods());
    const [cas, tracker] = [secretsByRole(true), trackPods()];
    const before = serials(cas);
    await advanceWithOperatorStopped(11 * dayMs);
    let minReadyMembers = 3;
    await converge(tracker, () => (minReadyMembers = Math.min(minReadyMembers, ...sets.map(readyMembers))));
    expect(serials(cas).filter((serial) => before.includes(serial))).toEqual([]);
    expect([...tracker.failures]).toEqual([]);
    expect(minReadyMembers).toBe(2);
  });

  it.each([
    { description: 'the leaf certificates', downtime: 100 * dayMs },
    { description: 'the CAs', downtime: 4000 * dayMs },
  ])('recovers after the operator was down past the expiry of $description', async ({ downtime }) => {
    await start(manifests);
    const tracker = trackPods();
    const old = new Set(serverPods().map(({ metadata }) => metadata.uid));
    await advanceWithOperatorStopped(downtime);
    // Collect the StatefulSets whose old and new Pods are ready at the same time. This must never happen. A new Pod
    // cannot join peers with expired certificates, so the rollout must replace the old Pods without waiting.
    const mixed = new Set<string>();
    await converge(tracker, () => {
      for (const set of sets) {
        const members = list().filter((pod) => pod.metadata.ownerReferences?.[0]?.name === set && isPodReady(pod));
        if (new Set(members.map(({ metadata }) => old.has(metadata.uid))).size > 1) mixed.add(set);
      }
    });
    expect([...mixed]).toEqual([]);
    for (const name of secretsWithCertificates())
      expect(+certificateIn(name).validToDate).toBeGreaterThan(cloud.clock.now() + 89 * dayMs);
  });

  it.each([
    ['MariaDB', 'c-mariadb', 'tls'],
    ['RabbitMQ', 'c-rabbitmq', 'tls-ca'],
    ['OVNNetwork', 'c-ovn', 'transport'],
    ['Nova', 'c-nova', 'internal-tls'],
    ['OpenStackControlPlane', 'c', 'authority'],
  ])('%s/%s rotates %s on request', async (kind, name, target) => {
    await start([['OpenStackControlPlane', 'c', minimalSpec]]);
    const [before, tracker] = [serials([`${name}-${target}`]), trackPods()];
    await annotate(kind, name, 'rotate', `${target}=1`);
    await converge(tracker);
    expect(serials([`${name}-${target}`])).not.toEqual(before);
    expect([...tracker.failures]).toEqual([]);
  });

  it.each([
    ['c-keystone-internal-tls', 'tls.crt', 'corrupt'],
    ['c-keystone-internal-tls', 'ca.crt', null],
    ['c-authority', 'tls.key', 'corrupt'],
    ['c-mariadb-tls', 'ca.crt', 'corrupt'],
    ['c-ovn-transport', 'tls.key', null],
    ['c-rabbitmq-tls-ca', 'tls.crt', 'corrupt'],
  ])('reissues Secret/%s when %s is set to %s', async (name, key, value) => {
    await start([['OpenStackControlPlane', 'c', minimalSpec]]);
    await cloud.clock.advance(60_000);
    const tracker = trackPods();
    await writeSecret(name, { [key]: value });
    await cloud.clock.advanceUntil(() => dataOf(name)[key]?.startsWith('-----BEGIN') === true, 60_000);
    expect(certificateIn(name).checkPrivateKey(createPrivateKey(dataOf(name)['tls.key'] ?? ''))).toBe(true);
    await converge(tracker);
    expect([...tracker.failures]).toEqual([]);
  });
});

describe('a CA rollover', () => {
  it('waits for a client that does not trust the new CA, and reports it before the certificate expires', async () => {
    await start(keystoneStack());
    const [before, tracker] = [serials(['mariadb-tls']), trackPods()];
    await annotate('Keystone', 'keystone', 'paused', 'true');
    await annotate('MariaDB', 'mariadb', 'rotate', 'tls-ca=1');
    await cloud.clock.advance(600_000);
    await annotate('MariaDB', 'mariadb', 'rotate', 'tls=1');
    await cloud.clock.advance(60_000);
    expect(isReady(cloud.cr('MariaDB', 'mariadb'))).toBe(true);
    await advanceWithOperatorStopped(80 * dayMs);
    await cloud.clock.advance(60_000);
    expect(serials(['mariadb-tls'])).toEqual(before);
    expect(conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Stalled')).toMatchObject({
      status: 'True',
      reason: 'RenewalOverdue',
      message: expect.stringContaining('Pod/keystone-api-') as string,
    });
    await annotate('Keystone', 'keystone', 'paused', null);
    await converge(tracker);
    expect(serials(['mariadb-tls'])).not.toEqual(before);
  });
});

describe('an API certificate', () => {
  const certificate = {
    commonName: 'api.example.org',
    subject: { organizations: ['Größe'], countries: ['DE'] },
    duration: '48h',
    renewBefore: '2h',
    keyType: 'ECDSA-P384',
  };
  const keystone = () => cloud.cr('Keystone', 'keystone');

  async function startWithCA(notAfter?: number): Promise<void> {
    await start(keystoneStack());
    const ca = await createTestCa(notAfter);
    await writeSecret('mine', { 'tls.crt': ca.certificate, 'tls.key': ca.key });
    await cloud.apply('Keystone', 'keystone', { tls: { caSecretName: 'mine' } });
    await cloud.clock.advance(600_000);
  }

  it('has the subject, lifetime and key type from the control plane spec', async () => {
    await start([['OpenStackControlPlane', 'c', minimalSpec]]);
    await cloud.apply('OpenStackControlPlane', 'c', { ...minimalSpec, tls: { enabled: true, certificate } });
    await cloud.clock.advance(600_000);
    const issued = certificateIn('c-glance-internal-tls');
    expect(issued.toLegacyObject().subject).toMatchObject({ C: 'DE', O: 'Größe', CN: 'api.example.org' });
    expect(issued.publicKey.asymmetricKeyDetails?.namedCurve).toBe('secp384r1');
    await advanceWithOperatorStopped(+issued.validToDate - cloud.clock.now() - 2.1 * 3_600_000);
    await cloud.clock.advance(60_000);
    expect(serials(['c-glance-internal-tls'])).toEqual([issued.serialNumber]);
    expect(conditionOf(cloud.cr('Glance', 'c-glance'), 'CertificateExpiring')?.status).toBe('False');
    await cloud.clock.advance(600_000);
    expect(Math.round((+certificateIn('c-glance-internal-tls').validToDate - cloud.clock.now()) / 3_600_000)).toBe(48);
  });

  it('is requested from cert-manager with the configured subject, lifetime and key type', async () => {
    await start(keystoneStack());
    await installStubCrd(cloud, Certificate);
    await cloud.apply('Keystone', 'keystone', { tls: { issuerRef: { name: 'vault' }, certificate } });
    await cloud.clock.advance(60_000);
    expect(cloud.get(Certificate, 'keystone-issued-tls')?.['spec']).toMatchObject({
      commonName: certificate.commonName,
      subject: certificate.subject,
      duration: '48h0m0s',
      renewBefore: '2h0m0s',
      privateKey: { algorithm: 'ECDSA', size: 384 },
    });
  });

  it.each([{ renewBefore: '2160h' }, { duration: '10h', renewBefore: '10h' }])(
    'cannot be configured with %j',
    async (options) => {
      await start(keystoneStack());
      const spec = { tls: { caSecretName: 'mine', certificate: options } };
      await expect(cloud.apply('Keystone', 'keystone', spec)).rejects.toThrow('renewBefore');
    },
  );

  it('expires with a user-provided CA and is not reissued repeatedly before that', async () => {
    const notAfter = Date.UTC(2026, 0, 20);
    await startWithCA(notAfter);
    const issued = certificateIn('keystone-internal-tls');
    expect(+issued.validToDate).toBe(notAfter);
    await cloud.clock.advance(3_600_000);
    expect(serials(['keystone-internal-tls'])).toEqual([issued.serialNumber]);
  });

  it('names the damaged key of a user-provided CA that prevents its reissue', async () => {
    await startWithCA();
    await writeSecret('mine', { 'tls.key': 'corrupt' });
    await writeSecret('keystone-internal-tls', { 'tls.crt': 'corrupt' });
    await cloud.clock.advance(60_000);
    expect(conditionOf(keystone(), 'Stalled')).toMatchObject({
      status: 'True',
      message: mentioning('Secret/mine', 'tls.key', 'PEM'),
    });
  });
});
