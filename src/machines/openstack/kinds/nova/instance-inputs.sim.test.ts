// @module-tag data-safety
/** The values that a domain XML or a volume attachment stores. docs/concepts/running-instances.md lists them. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { cephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import { conditionOf, createReadyCluster, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { readClusterCopy } from '../../../../tools/plan/cluster-copy.ts';
import { createPlan } from '../../../../tools/plan/plan.ts';
import { kinds } from '../../../index.ts';
import { Annotation, defaultOperatorConfig } from '../../operator.ts';
import { failWith } from '../../../../tools/sandbox/nodes/behavior.ts';

const kind = 'OpenStackControlPlane';
const settings = { ...defaultOperatorConfig, allowPrivileged: true };
const keysSecret = 'c-nova-libvirt-secrets';
const newKey = 'AQAAAAAAAAAAABAAbmV3IGtleSAgICAgICAgIA==';
const secondUser = { rbd: { user: 'second.2', secretName: 'ceph-second' } };

const keySecret = (name: string, userKey: string): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { namespace, name },
  stringData: { userKey },
});

/** For each service: the workload that hands out the user and the UUID, and its configuration file. */
const services = {
  cinder: { type: Builtin.Deployment, name: 'c-cinder-volume-rbd-ceph', file: ['c-cinder-config', 'cinder.conf'] },
  nova: { type: Builtin.DaemonSet, name: 'c-nova-compute', file: ['c-nova-node-config', 'nova-compute.conf'] },
} as const;
type Service = keyof typeof services;
const serviceNames = ['cinder', 'nova'] as const;

async function startCloud(fields: object = {}) {
  const labels = {
    'openstack.k8s.io/compute': `${namespace}.c-nova`,
    'openstack.k8s.io/network': `${namespace}.c-ovn`,
  };
  const spec = {
    ovnNetwork: {},
    ceph: testCeph,
    cinder: {},
    nova: { virtType: 'qemu', rbd: {} },
    ...fields,
  };
  const cluster = await createReadyCluster([[kind, 'c', spec]], {
    nodes: [{ name: 'a', labels }, { name: 'control' }],
    settings,
    secrets: [...cephKeySecrets, keySecret('ceph-second', newKey)],
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
  });
  const operator = await cluster.start({ settings });
  onTestFinished(cluster.stop);
  const { admin, clock, readSecret, waitFor } = cluster;
  const readOption = (service: Service, option: string) =>
    new RegExp(`^${option} = (.*)$`, 'm').exec(readSecret(services[service].file[0], services[service].file[1]))?.[1];
  const keyOf = (uuid: string | undefined) => readSecret(keysSecret, `${uuid}.key`);
  /** Returns what a new disk or attachment would store, and the key that a new libvirt Pod has for it. */
  const attach = (service: Service) => {
    const uuid = readOption(service, 'rbd_secret_uuid');
    return { user: readOption(service, 'rbd_user'), uuid, key: keyOf(uuid) };
  };
  const first = { cinder: attach('cinder'), nova: attach('nova') };
  const cloud = () => cluster.cr(kind, 'c');
  const edit = (patch: object) => cluster.patch(kind, 'c', { spec: patch });
  const waitUntilReady = () =>
    waitFor(() => isReady(cloud()) && cloud()?.status?.observedGeneration === cloud()?.metadata.generation);
  return {
    ...cluster,
    operator,
    readOption,
    keyOf,
    attach,
    first,
    generationOf: (service: Service) =>
      cluster.get<KubeObject>(services[service].type, services[service].name)?.metadata.generation,
    edit,
    converge: (patch: object) => edit(patch).then(waitUntilReady),
    setKey: (name: string, userKey: string | null) =>
      admin.mergePatch(Builtin.Secret, { namespace, name }, { data: { userKey: userKey && btoa(userKey) } }),
    deleteSecret: (name: string) => admin.delete(Builtin.Secret, { namespace, name }),
    waitUntilReady,
    waitForReportOf: (secret: string) =>
      waitFor(() =>
        [cluster.cr('Cinder', 'c-cinder'), cluster.cr('Nova', 'c-nova')].some((cr) =>
          conditionOf(cr, 'Ready')?.message.includes(`Secret/${secret}`),
        ),
      ),
    /** Returns a function that lists every key that the UUIDs of the first users have had since this call. */
    watchFirstKeys: () => {
      const read = () => serviceNames.map((service) => keyOf(first[service].uuid));
      const seen = new Set(read());
      cluster.world.api.store.subscribe(undefined, ({ object }) => {
        if (object.metadata.name === keysSecret) for (const key of read()) seen.add(key);
      });
      return () => [...seen];
    },
    plan: async (object: KubeObject) => {
      const options = { namespace, operatorNamespace: 'operator', settings, time: clock.now() };
      const copy = await readClusterCopy(admin, kinds, options);
      return await createPlan(kinds, { copy, changes: [{ verb: 'patch', object }] });
    },
  };
}
type Cloud = Awaited<ReturnType<typeof startCloud>>;

it(
  'keeps the keys of instances when the Ceph users change and their Secrets are deleted',
  { tags: 'gate' },
  async () => {
    const { first, attach, keyOf, waitForReportOf, deleteSecret, watchFirstKeys, clock, converge } = await startCloud();
    const listFirstKeys = watchFirstKeys();
    await converge({ cinder: secondUser, nova: secondUser });
    const second = serviceNames.map(attach);
    expect(second).toMatchObject(serviceNames.map(() => ({ user: 'second.2', key: newKey })));

    for (const name of ['ceph-cinder', 'ceph-nova', 'ceph-second']) await deleteSecret(name);
    await waitForReportOf('ceph-second');
    await clock.advance(60_000);
    expect(listFirstKeys()).toEqual([first.cinder.key, first.nova.key]);
    expect(second.map(({ uuid }) => keyOf(uuid))).toEqual([newKey, newKey]);
  },
);

it('gives the first users the UUIDs that existing instances name', async () => {
  const { first, readSecret } = await startCloud();
  expect(first).toEqual({
    cinder: { user: 'cinder', uuid: testCeph.fsid, key: readSecret('ceph-cinder', 'userKey') },
    nova: { user: 'nova', uuid: '0c3f7a52-6d1e-4b8a-9f24-5e7b1d90c6a3', key: readSecret('ceph-nova', 'userKey') },
  });
});

describe.each(serviceNames)('the Ceph user of %s', (service) => {
  const secret = `ceph-${service}`;

  it('reaches the workload only after the nodes have had time to load its key', async () => {
    const { edit, waitFor, waitUntilReady, get, clock, generationOf, readSecret } = await startCloud();
    const [generation, libvirt] = [generationOf(service), get(Builtin.DaemonSet, 'c-nova-libvirt')?.spec];
    await edit({ [service]: secondUser });
    await waitFor(() =>
      Object.keys(get(Builtin.Secret, keysSecret)?.data ?? {}).some((file) => readSecret(keysSecret, file) === newKey),
    );
    const publishedAt = clock.now();
    await waitFor(() => generationOf(service) !== generation);
    expect(clock.now() - publishedAt).toBeGreaterThan(92_000);
    expect(clock.now() - publishedAt).toBeLessThan(130_000);
    await waitUntilReady();
    expect(get(Builtin.DaemonSet, 'c-nova-libvirt')?.spec).toEqual(libvirt);
  });

  it('keeps its key when a new user takes over its Secret, and its UUID when it returns', async () => {
    const { first, setKey, attach, watchFirstKeys, world, converge } = await startCloud();
    const listFirstKeys = watchFirstKeys();
    // Ceph rejects the new key for the old user.
    const isOldCheck = (pod: KubeObject) =>
      pod.metadata.name.includes('ceph-check') && JSON.stringify(pod).includes(`user\\":\\"${service}\\"`);
    const restore = world.overridePodBehavior(isOldCheck, {
      crash: true,
      neverReady: true,
      ...failWith('keyRejected'),
    });
    await setKey(secret, newKey);
    await converge({ [service]: { rbd: { user: 'second' } } });
    expect(attach(service)).toMatchObject({ user: 'second', key: newKey });
    expect(listFirstKeys()).toEqual([first.cinder.key, first.nova.key]);

    restore();
    await setKey(secret, first[service].key);
    await converge({ [service]: { rbd: { user: service } } });
    expect(attach(service)).toEqual(first[service]);
  });

  it.each<[string, (cloud: Cloud) => unknown]>([
    ['is deleted', ({ deleteSecret }) => deleteSecret(secret)],
    ['lacks the key', ({ setKey }) => setKey(secret, null)],
    ['has a line break', ({ setKey }) => setKey(secret, `${newKey}\n`)],
    [
      'has a key that Ceph rejects',
      ({ setKey, world }) => (world.faults.inject('ceph-fail:wrong-key'), setKey(secret, newKey)),
    ],
  ])('keeps its key on the nodes while its Secret %s', async (_, breakSecret) => {
    const cloud = await startCloud();
    const listFirstKeys = cloud.watchFirstKeys();
    await breakSecret(cloud);
    await cloud.waitForReportOf(secret);
    await cloud.clock.advance(120_000);
    expect(listFirstKeys()).toEqual([cloud.first.cinder.key, cloud.first.nova.key]);
    expect(cloud.readSecret('c-nova-node-config', 'ceph-rbd.keyring')).toContain(cloud.first.nova.key);
    expect(cloud.readSecret('c-cinder-config', 'ceph-rbd.keyring')).toContain(cloud.first.cinder.key);
  });

  it('is planned as disruptive for instances if its key is replaced, but not if another user replaces it', async () => {
    const { plan, cr } = await startCloud();
    const replaced = await plan(keySecret(secret, newKey));
    expect(replaced).toMatchObject({ result: 'Disruptive', traffic: [{ object: `Secret/${keysSecret}` }], holds: [] });
    const { apiVersion } = cr(kind, 'c')!;
    const switched = await plan({
      apiVersion,
      kind,
      metadata: { namespace, name: 'c' },
      spec: { [service]: secondUser },
    });
    expect(switched).toMatchObject({ result: 'Change', traffic: [], holds: [] });
    expect(switched.workloads.map(({ object }) => object)).toContain(
      `${services[service].type.kind}/${services[service].name}`,
    );
  });
});

it('does not hand out a new user of Cinder while Nova is paused', async () => {
  const { edit, patch, clock, generationOf, waitUntilReady, attach } = await startCloud();
  const setPaused = (value: string | null) =>
    patch('Nova', 'c-nova', { metadata: { annotations: { [Annotation.paused]: value } } });
  const generation = generationOf('cinder');
  await edit({ cinder: secondUser });
  await setPaused('true');
  await clock.advance(400_000);
  expect([attach('cinder').user, generationOf('cinder')]).toEqual(['second.2', generation]);
  await setPaused(null);
  await waitUntilReady();
  expect(generationOf('cinder')).not.toBe(generation);
});

it("restores the keys of earlier users to libvirt's Secret until they are retired", async () => {
  const { first, waitUntilReady, waitFor, deleteSecret, keyOf, attach, admin, clock, cr, converge } =
    await startCloud();
  await converge({ cinder: secondUser });
  expect(cr('Cinder', 'c-cinder')?.status?.['cephUsers']).toEqual([
    { name: 'cinder', secretUUID: first.cinder.uuid },
    { name: 'second.2', secretUUID: attach('cinder').uuid },
  ]);
  await deleteSecret(keysSecret);
  await waitFor(() => keyOf(first.cinder.uuid) === first.cinder.key);

  await deleteSecret('ceph-cinder');
  await admin.mergePatch(
    Builtin.Secret,
    { namespace, name: keysSecret },
    { data: { [`${first.cinder.uuid}.key`]: null } },
  );
  await clock.advance(120_000);
  await waitUntilReady();
  expect([keyOf(first.cinder.uuid), attach('cinder').key]).toEqual(['', newKey]);
});

it("does not rewrite libvirt's Secret when the operator restarts", async () => {
  const { operator, start, clock, get } = await startCloud();
  const before = get(Builtin.Secret, keysSecret);
  operator.kill();
  await start({ settings });
  await clock.advance(120_000);
  expect(get(Builtin.Secret, keysSecret)).toEqual(before);
});

it.each([
  ['the FSID', { ceph: { fsid: '99999999-2222-4333-8444-555555555555' } }],
  ['the pool of instance disks', { nova: { rbd: { pool: 'other' } } }],
  ['the storage of instance disks', { nova: { rbd: null } }],
  ['the pool of a backend', { cinder: { backends: [{ name: 'ceph', pool: 'other' }] } }],
])('holds a change of %s, and keeps the files of the nodes', async (_, patch) => {
  const { edit, clock, get, cr } = await startCloud();
  const readFiles = () =>
    [keysSecret, 'c-nova-node-config', 'c-cinder-config'].map((name) => get(Builtin.Secret, name)?.data);
  const before = readFiles();
  await edit(patch);
  await clock.advance(300_000);
  expect(conditionOf(cr(kind, 'c'), 'Stalled')?.status).toBe('True');
  expect(readFiles()).toEqual(before);
});

const libvirtOption = (key: string, value: string) => ({
  nova: { extraConfig: [{ file: 'nova.conf', section: 'libvirt', key, value }] },
});

it.each([
  ['the monitors', { ceph: { monitors: ['192.0.2.9'] } }],
  [
    'an additional backend',
    {
      cinder: {
        backends: [
          { name: 'ceph', pool: 'volumes' },
          { name: 'ssd', pool: 'ssd' },
        ],
      },
    },
  ],
  ['the CPU model', libvirtOption('cpu_mode', 'host-passthrough')],
  ['the machine type', libvirtOption('hw_machine_type', 'x86_64=q35')],
])('changes %s without a restart of libvirt or a change of its keys', async (_, patch) => {
  const { get, readSecret, converge } = await startCloud();
  const read = () => [get(Builtin.Secret, keysSecret)?.data, get(Builtin.DaemonSet, 'c-nova-libvirt')?.spec];
  const before = read();
  await converge(patch);
  expect(read()).toEqual(before);
  const uuids = readSecret('c-cinder-config', 'cinder.conf').match(/(?<=^rbd_secret_uuid = ).*/gm);
  expect(new Set(uuids)).toEqual(new Set([testCeph.fsid]));
});

it('rejects an override of a fixed value that instances store', async () => {
  const { edit } = await startCloud();
  const options = [
    'libvirt/rbd_user',
    'libvirt/rbd_secret_uuid',
    'libvirt/images_rbd_pool',
    'DEFAULT/state_path',
    'DEFAULT/instances_path',
    'DEFAULT/host',
    'DEFAULT/my_ip',
    'vnc/server_listen',
  ];
  for (const [section, key] of options.map((option) => option.split('/')))
    await expect(
      edit({ nova: { extraConfig: [{ file: 'nova.conf', section, key, value: 'x' }] } }),
      key,
    ).rejects.toThrow('extraConfig');
});

it('keeps the console certificate on the nodes after consoles are disabled and its Secret is deleted', async () => {
  const endpoints = { public: { service: { type: 'NodePort', address: '192.0.2.7' }, consoles: true } };
  const { waitUntilReady, deleteSecret, readSecret, clock, get, converge } = await startCloud({ endpoints });
  const certificate = ['ca.crt', 'tls.crt', 'tls.key'].map((key) => readSecret('c-nova-transport', key));
  expect(certificate).not.toContain('');
  await converge({ endpoints: { public: { consoles: false } } });
  await deleteSecret('c-nova-transport');
  await clock.advance(60_000);
  await waitUntilReady();
  expect(get(Builtin.Secret, 'c-nova-transport')).toBeUndefined();
  const files = ['ca-cert.pem', 'server-cert.pem', 'server-key.pem'];
  expect(files.map((file) => readSecret('c-nova-node-config', file))).toEqual(certificate);
  expect(readSecret('c-nova-node-config', 'nova-compute-python.json')).toContain('/run/libvirt/vnc-pki/server-key.pem');
});

it('keeps the paths that running instances have opened', async () => {
  const { readSecret, get } = await startCloud();
  const qemuConf = readSecret('c-nova-node-config', 'qemu.conf');
  expect(qemuConf).toContain('vnc_tls_x509_cert_dir = "/run/libvirt/vnc-pki"');
  expect(qemuConf).toContain('migrate_tls_x509_cert_dir = "/run/nova-migration/current/qemu"');
  const hostPaths = get(Builtin.DaemonSet, 'c-nova-libvirt')?.spec?.template.spec?.volumes?.map(
    ({ hostPath }) => hostPath?.path,
  );
  expect(hostPaths).toEqual(
    expect.arrayContaining([
      '/var/lib/nova',
      '/var/lib/libvirt',
      '/run/libvirt',
      '/run/nova-migration',
      '/run/openvswitch',
    ]),
  );
});
