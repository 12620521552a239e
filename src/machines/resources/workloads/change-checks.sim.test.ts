import { createHash } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { cephKeySecrets, testCeph } from '../../../../test/support/ceph.ts';
import { computeNodeNames, nodeOf, startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  minimalControlPlane,
  namespace,
  withClientOverrides,
  disableSpecValidation,
} from '../../../../test/support/test-cluster.ts';
import { ApiError } from '../../../kube/errors.ts';
import { Builtin } from '../../../kube/object.ts';
import { Annotation, MANAGED_BY, openStackOperator } from '../../openstack/operator.ts';
import { podTemplateImages } from '../../engine/images.ts';
import { failWith } from '../../../tools/sandbox/nodes/behavior.ts';

const [kind, name] = minimalControlPlane;
const hugeDatabase = { mariadb: { resources: { requests: { cpu: '500' } } } };
const missingImage = { mariadb: { image: 'quay.io/openstack.kolla/mariadb-server:missing' } };
const newImage = 'quay.io/openstack.kolla/mariadb-server:2026.1-new';

/** Starts a Ready control plane on one node. `getNodeError` makes the operator's lists of Nodes fail. */
async function startCloud(getNodeError?: () => ApiError | undefined) {
  const cluster = await createReadyCluster([minimalControlPlane], { nodes: [{ name: 'a' }] });
  const { world, clock, admin } = cluster;
  world.overridePodBehavior((pod) => JSON.stringify(pod['spec']).includes('missing"'), { imageMissing: true });
  const client = world.client({ manager: MANAGED_BY });
  const list: typeof client.list = (type, options) => {
    const error = type.kind === 'Node' ? getNodeError?.() : undefined;
    return error ? Promise.reject(error) : client.list(type, options);
  };
  const start = () => cluster.start({ client: withClientOverrides(client, { list }) });
  let operator = await start();
  const stopped: string[] = [];
  world.api.store.subscribe(Builtin.Pod, ({ type, object: { metadata } }) => {
    if (type === 'DELETED' && metadata.ownerReferences?.[0]?.kind !== 'Job') stopped.push(metadata.name);
  });
  const cloud = () => cluster.cr(kind, name);
  const message = () => conditionOf(cloud(), 'Ready')?.message ?? '';
  const until = (condition: () => boolean) => cluster.waitFor(condition, 900_000);
  const patch = (spec: object, metadata = {}) => cluster.patch(kind, name, { metadata, spec });
  const untilReady = () =>
    until(() => isReady(cloud()) && cloud()?.status?.observedGeneration === cloud()?.metadata.generation);
  return {
    ...cluster,
    stopped,
    cloud,
    message,
    until,
    patch,
    hold: async (spec: object) => {
      await patch(spec);
      await until(() => message().includes(Annotation.skipChecks));
      // Give the operator time to do harm.
      await clock.advance(120_000);
    },
    untilReady,
    converge: (spec: object, metadata = {}) => patch(spec, metadata).then(untilReady),
    restartOperator: async (whileStopped: () => Promise<unknown>) => {
      operator.kill();
      await whileStopped();
      operator = await start();
    },
    untilDatabaseStops: () => until(() => stopped.includes('cloud-mariadb-0')),
    deleteDatabasePod: () => admin.delete(Builtin.Pod, { namespace, name: 'cloud-mariadb-0' }),
  };
}

it.each([
  ['nodeSelector', { nodeSelector: { role: 'contrl' } }, { nodeSelector: null }],
  ['resources', hugeDatabase, { mariadb: { resources: null } }],
  ['availability', { availability: 'HA' }, { availability: null }],
  ['image', missingImage, { mariadb: { image: null } }],
  ['image', { rabbitmq: { image: 'quay.io/openstack.kolla/rabbitmq:missing' } }, { rabbitmq: { image: null } }],
  [
    'image',
    { ovnNetwork: { image: 'quay.io/openstack.kolla/ovn-nb-db-server:missing' } },
    { ovnNetwork: { image: null } },
  ],
])(
  'names spec.%s and stops no Pod when %j is applied and reverted',
  { tags: 'gate' },
  async (field, change, revert) => {
    const { hold, message, cloud, stopped, converge } = await startCloud();
    await hold(change);
    expect(message()).toContain(`spec.${field}`);
    expect(['Stalled', 'Available'].map((type) => conditionOf(cloud(), type)?.status)).toEqual(['True', 'True']);
    await converge(revert);
    expect(stopped).toEqual([]);
  },
);

it.each([
  ['scheduling', hugeDatabase],
  ['scheduling', { availability: 'HA' }],
  ['image', missingImage],
])('skips the %s check of %j if the control plane is annotated', async (check, change) => {
  const { hold, patch, untilDatabaseStops } = await startCloud();
  await hold(change);
  await patch({}, { annotations: { [Annotation.skipChecks]: check } });
  await untilDatabaseStops();
});

it('converts to HA when nodes are added, and rejects a revert before the database switches', async () => {
  const { hold, admin, patch, untilReady, world, typeOf, cloud } = await startCloud();
  await hold({ availability: 'HA' });
  const accepted = new Set<unknown>();
  world.api.store.subscribe(typeOf('MariaDB'), ({ object }) => {
    if (JSON.stringify(object['spec']).includes('"galeraEnabled":true'))
      accepted.add(Reflect.get(cloud()?.status ?? {}, 'availability'));
  });
  for (const node of ['b', 'c'])
    await admin.create(Builtin.Node, {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: node, labels: { 'kubernetes.io/hostname': node } },
    });
  await untilReady();
  expect([...accepted]).toEqual(['HA']);
  await expect(patch({ availability: 'Single' })).rejects.toMatchObject({ reason: 'Invalid' });
});

it.each([hugeDatabase, missingImage])(
  'keeps the configuration and the StatefulSet while %j is held',
  async (change) => {
    const { hold, get } = await startCloud();
    const read = () => [get(Builtin.Secret, 'cloud-mariadb-config'), get(Builtin.StatefulSet, 'cloud-mariadb')];
    const before = read();
    await hold({ mariadb: { ...change.mariadb, galeraEnabled: true } });
    expect(read()).toEqual(before);
  },
);

it.each([hugeDatabase, missingImage])('recovers from deletions while %j is held', { tags: 'gate' }, async (change) => {
  const { hold, admin, get, until, clock, cloud, deleteDatabasePod } = await startCloud();
  await hold(change);
  await deleteDatabasePod();
  await admin.delete(Builtin.Service, { namespace, name: 'cloud-mariadb' });
  await admin.delete(Builtin.Deployment, { namespace, name: 'cloud-keystone-api' });
  await clock.advance(60_000);
  await until(() => conditionOf(cloud(), 'Available')?.status === 'True');
  expect(get(Builtin.Service, 'cloud-mariadb')).toBeDefined();
  expect(get(Builtin.StatefulSet, 'cloud-mariadb')?.metadata.generation).toBe(1);
});

it.each([hugeDatabase, missingImage])(
  'renews the certificate of the database while %j is held',
  { tags: 'gate' },
  async (change) => {
    const { hold, get, clock, until, cloud, message, restartOperator } = await startCloud();
    const read = () => get(Builtin.Secret, 'cloud-mariadb-tls')?.data?.['tls.crt'];
    const before = read();
    await hold(change);
    await restartOperator(() => clock.advance(70 * 24 * 3_600_000));
    await until(() => read() !== before);
    await clock.advance(600_000);
    expect(get(Builtin.StatefulSet, 'cloud-mariadb')?.metadata.generation).toBe(1);
    expect(conditionOf(cloud(), 'Available')?.status, message()).toBe('True');
    expect(conditionOf(cloud(), 'Stalled')?.message).toContain(Annotation.skipChecks);
  },
);

it('recreates a deleted workload from the accepted revision', async () => {
  const { hold, admin, get, clock, cloud, message } = await startCloud();
  await hold({ keystone: { nodeSelector: { role: 'contrl' } } });
  await admin.delete(Builtin.Deployment, { namespace, name: 'cloud-keystone-api' });
  await clock.advance(120_000);
  expect(get(Builtin.Deployment, 'cloud-keystone-api')?.spec?.template.spec?.nodeSelector?.['role']).toBeUndefined();
  expect([conditionOf(cloud(), 'Available')?.status, message()]).toEqual(['True', expect.stringContaining('contrl')]);
});

it.each([
  ['an image that cannot be pulled', { image: 'quay.io/openstack.kolla/keystone:2026.2-missing' }, /spec\.image/],
  ['an image that is not allowed', { image: 'example.org/keystone:2026.2' }, /allowed/],
  ['a release that is too old', { release: '2025.1' }, /incompatible/],
])('renews the certificate of a service whose spec has %s', async (_, keystone, blocker) => {
  const { patch, until, message, get, restartOperator, clock, cloud, converge } = await startCloud();
  const read = () => get(Builtin.Deployment, 'cloud-keystone-api');
  await converge({ keystone: { release: '2026.2' } });
  const before = read();
  await patch({ keystone });
  await until(() => blocker.test(message()));
  await restartOperator(() => clock.advance(70 * 24 * 3_600_000));
  await until(() => read()?.metadata.generation !== before?.metadata.generation);
  await clock.advance(600_000);
  expect(podTemplateImages(read())).toEqual(podTemplateImages(before));
  expect([conditionOf(cloud(), 'Available')?.status, message()]).toEqual(['True', expect.stringMatching(blocker)]);
});

it.each([
  ['Keystone', 'cloud-keystone-api'],
  ['Memcached', 'cloud-memcached'],
])('keeps the accepted revision of %s if its status is lost during a hold', async (component, workload) => {
  const { hold, admin, get, clock, cr, typeOf, restartOperator, converge } = await startCloud();
  const section = component.toLowerCase();
  const read = () => cr(component, `cloud-${section}`)!;
  await hold({ [section]: { nodeSelector: { role: 'contrl' } } });
  await restartOperator(async () => {
    await admin.replace(typeOf(component), { ...read(), status: {} }, { subresource: 'status' });
    await admin.delete(Builtin.Deployment, { namespace, name: workload });
  });
  await clock.advance(120_000);
  expect(get(Builtin.Deployment, workload)?.status?.readyReplicas).toBe(1);
  await converge({ [section]: { nodeSelector: null } });
  expect(read().metadata.annotations).not.toHaveProperty([Annotation.acceptedRevision]);
});

it('reverts drift while an invalid spec has stopped an upgrade', async () => {
  const { admin, patch, until, get, cr, typeOf, world, message } = await startCloud();
  await disableSpecValidation(admin, typeOf(kind));
  world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('cloud-keystone-db-sync'), { runMs: 600_000 });
  await patch({ release: '2026.2' });
  await until(() => cr('Keystone', 'cloud-keystone')?.spec?.release === '2026.2');
  await patch({ fromLater: true });
  await until(() => message().includes('fromLater'));
  await admin.mergePatch(
    typeOf('Placement'),
    { namespace, name: 'cloud-placement' },
    { spec: { deletionPolicy: 'Delete' } },
  );
  await until(() => cr('Placement', 'cloud-placement')?.spec?.deletionPolicy === 'Retain');
  expect(get(Builtin.Deployment, 'cloud-placement-api')?.metadata.generation).toBe(1);
});

it('rotates the password of RabbitMQ while a change of a client is held', async () => {
  const { hold, admin, typeOf, get, until } = await startCloud();
  const read = () => get(Builtin.Secret, 'cloud-rabbitmq-credentials')?.data?.['password'];
  const before = read();
  await hold({ nova: { nodeSelector: { role: 'contrl' } } });
  const metadata = { annotations: { [Annotation.rotate]: 'password=1' } };
  await admin.mergePatch(typeOf('RabbitMQ'), { namespace, name: 'cloud-rabbitmq' }, { metadata });
  await until(() => read() !== before);
});

it('applies a rejected option if the config check is skipped', async () => {
  const { world, patch, until, message, get, converge } = await startCloud();
  const rejection = failWith('badOption', {
    outcome: 'rejected',
    message: "option '[DEFAULT] debug' is not a boolean",
  });
  world.overridePodBehavior(({ metadata }) => metadata.name.includes('config-check'), rejection);
  const extraConfig = [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'maybe' }];
  await patch({ keystone: { extraConfig } });
  await until(() => message().includes('extraConfig'));
  await converge({}, { annotations: { [Annotation.skipChecks]: 'config' } });
  expect(get(Builtin.Deployment, 'cloud-keystone-api')?.metadata.generation).toBe(2);
});

it('does not continue an upgrade while its rollback is being checked', async () => {
  const { world, patch, until, untilReady, clock, cr, get } = await startCloud();
  const slowDown = (job: string, runMs: number) =>
    world.overridePodBehavior(({ metadata }) => metadata.name.startsWith(`cloud-keystone-${job}`), { runMs });
  const generation = () => get(Builtin.Deployment, 'cloud-keystone-api')?.metadata.generation;
  await patch({
    keystone: { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] },
  });
  await untilReady();
  const [before, migration] = [generation(), get(Builtin.Job, 'cloud-keystone-db-sync')?.metadata.uid];
  const { release } = cr('Keystone', 'cloud-keystone')?.spec ?? {};
  slowDown('db-sync', 60_000);
  await patch({ release: '2026.2' });
  await until(() => ![undefined, migration].includes(get(Builtin.Job, 'cloud-keystone-db-sync')?.metadata.uid));
  await clock.advance(20_000);
  slowDown('config-check', 180_000);
  await patch({ release });
  await clock.advance(150_000);
  expect(generation()).toBe(before);
  await untilReady();
});

it('does not continue an upgrade whose rollback is part of an invalid spec', async () => {
  const { admin, patch, until, clock, cr, typeOf, world, message } = await startCloud();
  const release = cr('Keystone', 'cloud-keystone')?.spec?.release;
  await disableSpecValidation(admin, typeOf(kind));
  world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('cloud-keystone-db-sync'), { runMs: 60_000 });
  await patch({ release: '2026.2' });
  await until(() => cr('Keystone', 'cloud-keystone')?.spec?.release === '2026.2');
  await patch({ release, fromLater: true });
  await clock.advance(600_000);
  expect(message()).toContain('fromLater');
  expect(['Glance', 'Nova'].map((each) => cr(each, `cloud-${each.toLowerCase()}`)?.spec?.release)).toEqual([
    release,
    release,
  ]);
});

it('recreates a held workload after the loss of the signing key, with a spec of 16 KiB', async () => {
  const { hold, admin, get, clock, restartOperator, world, converge } = await startCloud();
  const noise = (seed: number) => createHash('shake256', { outputLength: 750 }).update(`${seed}`).digest('base64');
  const podAnnotations = Object.fromEntries(Array.from({ length: 16 }, (_, index) => [`a${index}`, noise(index)]));
  await converge({ placement: { podAnnotations } });
  await hold({ placement: { nodeSelector: { role: 'contrl' } } });
  const secrets = world.api.store.list(Builtin.Secret);
  const key = secrets.find(({ metadata }) => metadata.name === openStackOperator.digestKeySecret)!;
  await restartOperator(() => admin.replace(Builtin.Secret, { ...key, data: { key: noise(0) } }));
  await clock.advance(120_000);
  await admin.delete(Builtin.Deployment, { namespace, name: 'cloud-placement-api' });
  await clock.advance(120_000);
  expect(get(Builtin.Deployment, 'cloud-placement-api')?.status?.readyReplicas).toBe(1);
});

it('checks an edit during a fault, and keeps the accepted revision if the check fails', async () => {
  const { patch, until, message, admin, get, clock, cr, converge } = await startCloud();
  const image = 'quay.io/openstack.kolla/placement-api:2026.1';
  const readImages = () => podTemplateImages(get(Builtin.Deployment, 'cloud-placement-api'));
  const before = readImages();
  await patch({ placement: { database: { secretName: 'late' } } });
  await until(() => message().includes('Secret/late'));
  await patch({ placement: { image: `${image}-missing` } });
  await until(() => conditionOf(cr('Placement', 'cloud-placement'), 'Stalled')?.reason === 'ChangeHeld');
  const [metadata, stringData] = [
    { namespace, name: 'late' },
    { username: 'placement', password: 'secret' },
  ];
  await admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, stringData });
  await until(() => get(Builtin.Deployment, 'cloud-placement-api')?.metadata.generation === 2);
  expect(readImages()).toEqual(before);

  await admin.delete(Builtin.Secret, metadata);
  await clock.advance(60_000);
  await converge({ placement: { image: `${image}-new`, database: null } });
  expect(readImages()).toContain(`${image}-new`);
});

it('renews the certificates of a service that lacks a referenced Secret, and reports a Pod that it cannot replace', async () => {
  const { patch, until, message, clock, world, cr } = await startCloud();
  const listLoaded = (prefix: string) =>
    world.api.store
      .list(Builtin.Pod)
      .filter(({ metadata }) => metadata.name.startsWith(prefix))
      .flatMap((pod) => world.kubelet.loadedCertificates(pod).map(({ pem }) => pem));
  const skipDays = (days: number) => {
    clock.jump(days * 86_400_000);
    return clock.advance(120_000);
  };
  const reasonOf = (type: string) => conditionOf(cr('Placement', 'cloud-placement'), type)?.reason;
  const before = listLoaded('cloud-keystone-api');
  await patch({ keystone: { database: { secretName: 'late' } } });
  await until(() => message().includes('Secret/late'));
  world.overridePodBehavior(
    ({ metadata }) => metadata.name.startsWith('cloud-placement-api') && metadata.creationTimestamp! > '2026-02',
    { neverReady: true },
  );
  await skipDays(61);
  await skipDays(7);
  expect(listLoaded('cloud-keystone-api').map((pem) => before.includes(pem))).toEqual([false, false]);
  expect(['CertificateExpiring', 'Available'].map(reasonOf)).toEqual(['RenewalOverdue', 'Serving']);
  await skipDays(23);
  expect(['CertificateExpiring', 'Available'].map(reasonOf)).toEqual(['CertificateExpired', 'CertificateExpired']);
});

it.each([{}, { signature: '00000000:lost' }])(
  'ignores a revision that the operator has not signed: %j',
  async (forged) => {
    const { hold, admin, get, clock, cr, typeOf } = await startCloud();
    await hold(hugeDatabase);
    const stored = cr('MariaDB', 'cloud-mariadb')?.status?.machine?.revision?.spec ?? '';
    const spec = JSON.stringify({ ...JSON.parse(stored), podLabels: { forged: 'true' } });
    const status = { machine: { revision: { spec, ...forged } } };
    await admin.mergePatch(
      typeOf('MariaDB'),
      { namespace, name: 'cloud-mariadb' },
      { status },
      { subresource: 'status' },
    );
    await clock.advance(120_000);
    expect(cr('MariaDB', 'cloud-mariadb')?.status?.machine?.revision).toBeUndefined();
    expect(get(Builtin.StatefulSet, 'cloud-mariadb')?.metadata.generation).toBe(1);
  },
);

it('stores a revision before it acts on it', async () => {
  const { world, cr, patch, untilDatabaseStops } = await startCloud();
  const stored: unknown[] = [];
  world.api.store.subscribe(Builtin.StatefulSet, ({ object }) => {
    if (JSON.stringify(object['spec']).includes('"team"'))
      stored.push(cr('MariaDB', 'cloud-mariadb')?.status?.machine?.revision?.spec);
  });
  await patch({ mariadb: { podLabels: { team: 'a' } } });
  await untilDatabaseStops();
  expect(stored[0]).toContain('"team"');
});

/** Runs cinder-volume on the node b, and then loses that node. `getPatchError` makes the patches of Pods fail. */
async function loseVolumeNode(getPatchError?: () => ApiError) {
  const cinder = { ceph: testCeph, nodeSelector: { role: 'storage' } };
  const cluster = await createReadyCluster([...keystoneStack, ['RabbitMQ', 'rabbitmq']], {
    nodes: [{ name: 'a' }],
    secrets: cephKeySecrets,
  });
  const { admin, clock, world } = cluster;
  const client = world.client({ manager: MANAGED_BY });
  const mergePatch: typeof client.mergePatch = (type, ...rest) =>
    getPatchError && type.kind === 'Pod' ? Promise.reject(getPatchError()) : client.mergePatch(type, ...rest);
  const operator = await cluster.start({ client: withClientOverrides(client, { mergePatch }) });
  onTestFinished(() => operator.kill());
  const listPods = () =>
    world.api.store.list(Builtin.Pod).filter(({ metadata }) => metadata.name.startsWith('cinder-volume-rbd-'));
  const metadata = { labels: cinder.nodeSelector };
  await admin.create(Builtin.Node, { apiVersion: 'v1', kind: 'Node', metadata: { ...metadata, name: 'b' } });
  await cluster.apply('Cinder', 'cinder', cinder);
  expect(await clock.advanceUntil(() => isReady(cluster.cr('Cinder', 'cinder')))).toBe(true);
  await admin.mergePatch(Builtin.Node, { name: 'a' }, { metadata });
  world.faults.inject('node-lost:b');
  expect(await clock.advanceUntil(() => !listPods().some(isReady))).toBe(true);
  const isUpdated = () => listPods().some((pod) => isReady(pod) && pod.metadata.labels?.['team'] === 'a');
  return {
    ...cluster,
    listPods,
    restart: (metadata = {}) => cluster.apply('Cinder', 'cinder', { ...cinder, podLabels: { team: 'a' } }, metadata),
    untilRestarted: async () =>
      expect(await clock.advanceUntil(isUpdated, 900_000), cluster.cr('Cinder', 'cinder')?.status?.waitingFor).toBe(
        true,
      ),
  };
}

it.each([
  ['before', 0],
  ['after', 600_000],
])('restarts cinder-volume without an overlap %s the eviction of its Pod from a lost node', async (_, delayMs) => {
  const { clock, world, listPods, restart, untilRestarted } = await loseVolumeNode();
  const countOn = (node: string) => listPods().filter((pod) => nodeOf(pod) === node).length;
  let mostPods = 0;
  world.api.store.subscribe(Builtin.Pod, () => void (mostPods = Math.max(mostPods, countOn('a'))));
  await clock.advance(delayMs);
  await restart();
  await untilRestarted();
  // A restore must still find the lost Pod.
  expect([mostPods, countOn('b')]).toEqual([1, 1]);
  world.faults.clear('node-lost:b');
  expect(await clock.advanceUntil(() => listPods().length === 1)).toBe(true);
});

it('finishes a change of the Cinder services while a cinder-volume Pod stays on a lost node', async () => {
  const { admin, clock, cr, typeOf } = await loseVolumeNode();
  await clock.advance(600_000);
  await admin.mergePatch(typeOf('Cinder'), { namespace, name: 'cinder' }, { spec: { backup: {} } });
  const isDone = () => isReady(cr('Cinder', 'cinder')) && cr('Cinder', 'cinder')?.status?.observedGeneration === 2;
  expect(await clock.advanceUntil(isDone, 900_000)).toBe(true);
});

it('does not hold the revert of a cinder-volume rollout that waits for a lost node', async () => {
  const { admin, clock, typeOf, listPods, restart } = await loseVolumeNode();
  await restart({ annotations: { [Annotation.skipChecks]: 'scheduling' } });
  await clock.advance(600_000);
  expect(listPods().map(nodeOf)).toEqual(['b']);
  const revert = { metadata: { annotations: { [Annotation.skipChecks]: null } }, spec: { podLabels: null } };
  await admin.mergePatch(typeOf('Cinder'), { namespace, name: 'cinder' }, revert);
  expect(await clock.advanceUntil(() => listPods().some(isReady), 900_000)).toBe(true);
});

it('keeps the replacement of a lost cinder-volume Pod while the lost Pod cannot be detached', async () => {
  const { clock, world, cr, listPods, restart, untilRestarted } = await loseVolumeNode(
    () => new ApiError('Forbidden', 'pods is forbidden'),
  );
  await clock.advance(600_000);
  const working = listPods().filter(isReady);
  await restart();
  await clock.advance(300_000);
  expect([working.length, listPods().filter(isReady)]).toEqual([1, working]);
  expect(conditionOf(cr('Cinder', 'cinder'), 'Stalled')?.message).toContain('Node/b');
  world.faults.clear('node-lost:b');
  await untilRestarted();
});

it('keeps holding an image if the database restarts while the Job of the check is replaced', async () => {
  const { hold, world, admin, get, clock, deleteDatabasePod } = await startCloud();
  await hold(missingImage);
  world.overridePodBehavior(() => true, { pullMs: 30_000 });
  await admin.delete(
    Builtin.Job,
    { namespace, name: 'cloud-mariadb-image-check' },
    { propagationPolicy: 'Background' },
  );
  await deleteDatabasePod();
  await clock.advance(120_000);
  expect(get(Builtin.StatefulSet, 'cloud-mariadb')?.metadata.generation).toBe(1);
});

it.each([{ crash: true }, { neverReady: true }])('repairs the outage %j with an unchecked image', async (fault) => {
  const { world, until, cloud, deleteDatabasePod, converge } = await startCloud();
  world.overridePodBehavior(
    (pod) => pod.metadata.name === 'cloud-mariadb-0' && !JSON.stringify(pod['spec']).includes(newImage),
    fault,
  );
  world.overridePodBehavior(({ metadata }) => metadata.name.includes('image-check'), { imageMissing: true });
  await deleteDatabasePod();
  await until(() => conditionOf(cloud(), 'Available')?.status === 'False');
  await converge({ mariadb: { image: newImage } });
});

it('keeps the cloud available while the only node is cordoned, and then checks and applies a new image', async () => {
  const { admin, hold, cloud, message, stopped, untilDatabaseStops, until, get } = await startCloud();
  await admin.mergePatch(Builtin.Node, { name: 'a' }, { spec: { unschedulable: true } });
  await hold({ mariadb: { image: newImage } });
  expect([stopped, conditionOf(cloud(), 'Available')?.status]).toEqual([[], 'True']);
  expect(message()).toContain('Node/a');
  await admin.mergePatch(Builtin.Node, { name: 'a' }, { spec: { unschedulable: null } });
  await untilDatabaseStops();
  await until(() => get(Builtin.Job, 'cloud-mariadb-image-check') === undefined);
});

it('holds a restart after the only node was tainted, until the taint is tolerated', async () => {
  const { admin, hold, message, converge } = await startCloud();
  await admin.mergePatch(Builtin.Node, { name: 'a' }, { spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] } });
  await hold({ mariadb: { podLabels: { team: 'a' } } });
  expect(message()).toMatch(/Node\/a.*gpu/);
  await converge({ overrides: [{ targets: ['mariadb'], tolerations: [{ key: 'gpu', operator: 'Exists' }] }] });
});

it('waits while the list of Nodes fails, but not if it is forbidden', async () => {
  let error = new ApiError('Network', 'reset');
  const { patch, clock, stopped, untilDatabaseStops } = await startCloud(() => error);
  await patch(hugeDatabase);
  await clock.advance(20_000);
  expect(stopped).toEqual([]);
  error = new ApiError('Forbidden', 'nodes is forbidden');
  await untilDatabaseStops();
});

it('holds a node agent that fits no node, but lets a change remove it from its nodes', async () => {
  const { change, waitFor, controlPlane, clock, get, updatedNodes, stop } = await startComputeCluster();
  onTestFinished(stop);
  const message = () => conditionOf(controlPlane(), 'Ready')?.message ?? '';
  const generation = () => get(Builtin.DaemonSet, 'c-nova-compute')?.metadata.generation;
  const before = generation();
  await change({
    nodeGroups: [{ name: 'default', roles: ['compute'], resources: { novaCompute: { requests: { cpu: '500' } } } }],
  });
  await waitFor(() => message().includes(Annotation.skipChecks));
  await clock.advance(120_000);
  expect(message()).toMatch(/spec\.nodeGroups.*DaemonSet\/c-nova-compute/);
  expect([generation(), updatedNodes('c-nova-compute')]).toEqual([before, computeNodeNames]);
  await change({
    nodeGroups: [
      { name: 'all', selector: { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] } },
    ],
  });
  await waitFor(() => generation() !== before);
});
