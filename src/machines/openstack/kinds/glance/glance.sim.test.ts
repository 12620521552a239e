import { rootCertificates } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { Annotation } from '../../operator.ts';
import { glance as glanceKind } from './index.ts';
import { failWith } from '../../../../tools/sandbox/nodes/behavior.ts';

const s3 = { endpoint: 'https://s3.example.org', bucket: 'images', secretName: 's3' };
const stringData = { accessKeyID: 'key-id', secretAccessKey: 'hidden/key' };

async function startFixture() {
  const cluster = await createReadyCluster(keystoneStack);
  const metadata = { namespace, name: 's3' };
  await cluster.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, stringData });
  await cluster.start();
  onTestFinished(cluster.stop);
  const glance = () => cluster.cr('Glance', 'glance');
  const ready = () => conditionOf(glance(), 'Ready');
  const { waitFor } = cluster;
  const waitUntilReady = () =>
    waitFor(() => isReady(glance()) && ready()?.observedGeneration === glance()?.metadata.generation);
  const apply = (spec: object) => cluster.apply('Glance', 'glance', spec);
  const api = () => cluster.get(Builtin.Deployment, 'glance-api');
  return {
    cluster,
    ready,
    api,
    apply,
    waitFor,
    waitUntilReady,
    deploy: (spec: object) => apply(spec).then(waitUntilReady),
    waitForReason: (reason: string) => waitFor(() => ready()?.reason === reason),
    // The first four rules are the same for all services.
    storeRules: () => cluster.get(Builtin.NetworkPolicy, 'glance-egress')?.spec?.egress?.slice(4),
    readConfig: () => cluster.readSecret('glance-config', 'glance-api.conf'),
    apiVariable: (name: string) =>
      api()?.spec?.template.spec?.containers[0]?.env?.find((each) => each.name === name)?.value,
    failCheck: (code: string) =>
      cluster.world.overridePodBehavior((pod) => pod.metadata.labels?.[Label.component] === 's3-check', {
        crash: true,
        neverReady: true,
        ...failWith(code),
      }),
  };
}

describe('Glance on a volume', () => {
  const shared = { accessMode: 'ReadWriteMany' };

  it.each([
    { storage: {}, replicas: 1, accessMode: 'ReadWriteOnce', strategy: 'Recreate' },
    { storage: shared, replicas: 2, accessMode: 'ReadWriteMany', strategy: 'RollingUpdate' },
  ])('runs $replicas replicas on $accessMode', async ({ storage, replicas, accessMode, strategy }) => {
    const { cluster, deploy, api } = await startFixture();
    await deploy({ storage, replicas });
    expect(cluster.get(Builtin.PersistentVolumeClaim, 'glance-images')?.spec?.accessModes).toEqual([accessMode]);
    expect(api()).toMatchObject({ spec: { strategy: { type: strategy } }, status: { availableReplicas: replicas } });
  });

  it('starts no replicas on a retained volume that cannot be shared', async () => {
    const { cluster, deploy, apply, api, waitFor, waitForReason } = await startFixture();
    await deploy({});
    await cluster.admin.delete(glanceKind.type, { namespace, name: 'glance' });
    await waitFor(() => cluster.cr('Glance', 'glance') === undefined && api() === undefined);
    await apply({ storage: shared, replicas: 2 });
    await waitForReason('VolumeNotShared');
    expect(api()).toBeUndefined();
  });
});

describe('Glance on S3', () => {
  it('runs several replicas without a volume, and keeps the key out of its workloads', async () => {
    const { cluster, deploy, api, readConfig } = await startFixture();
    await deploy({ s3, replicas: 2 });
    expect(api()?.status?.availableReplicas).toBe(2);
    expect(cluster.get(Builtin.PersistentVolumeClaim, 'glance-images')).toBeUndefined();
    expect(readConfig()).toMatch(/enabled_backends = s3:s3\n.*s3_store_secret_key = hidden\/key\n/s);
    expect(readConfig()).not.toContain('show_image_direct_url');
    expect(JSON.stringify(api())).toContain('/etc/glance/policy.d/');
    expect(JSON.stringify([api(), cluster.get(Builtin.Deployment, 'glance-s3-check')])).not.toContain('hidden/key');
  });

  it('uploads parts that allow an image of the whole quota, unless the memory limit is too low for them', async () => {
    const { deploy, readConfig } = await startFixture();
    const readPartMiB = () => Number(/s3_store_large_object_chunk_size = (\d+)/.exec(readConfig())?.[1]);
    await deploy({ s3 });
    expect(readConfig()).toContain('user_storage_quota = 1TB\n');
    expect(readPartMiB() * 10_000).toBeGreaterThanOrEqual(2 ** 20);
    for (const [memory, partMiB] of Object.entries({ '8Gi': 105, '1Gi': 32, '256Mi': 10 })) {
      await deploy({ s3, resources: { limits: { memory } } });
      expect(readPartMiB()).toBe(partMiB);
    }
  });

  it('changes the multipart threshold together with the release', async () => {
    const { deploy, apiVariable } = await startFixture();
    for (const [release, threshold] of Object.entries({ '2025.1': '-1', '2025.2': '0' })) {
      await deploy({ s3, release });
      expect(apiVariable('OS_S3__S3_STORE_LARGE_OBJECT_SIZE')).toBe(threshold);
    }
  });

  it.each([
    {
      code: 'unreachable',
      wrong: { endpoint: 'https://s4.example.org' },
      reason: 'S3Unreachable',
      field: 'spec.s3.endpoint',
    },
    { code: 'noBucket', wrong: { bucket: 'misspelt' }, reason: 'S3BucketNotFound', field: 'spec.s3.bucket' },
  ])('names $field, starts no API Pod, and accepts a correction', async ({ code, wrong, reason, field }) => {
    const { apply, deploy, failCheck, waitForReason, ready, api } = await startFixture();
    const repair = failCheck(code);
    await apply({ s3: { ...s3, ...wrong } });
    await waitForReason(reason);
    expect(ready()?.message).toContain(field);
    expect(api()).toBeUndefined();
    await apply({ s3 });
    repair();
    await deploy({ s3 });
  });

  it('restarts the API with a new key only after the server has accepted that key', async () => {
    const { cluster, deploy, failCheck, waitForReason, waitUntilReady, ready, api, readConfig } = await startFixture();
    await deploy({ s3 });
    const generation = api()?.metadata.generation;
    const repair = failCheck('keyRejected');
    await cluster.admin.mergePatch(Builtin.Secret, { namespace, name: 's3' }, { stringData: { accessKeyID: 'new' } });
    await waitForReason('S3KeyRejected');
    expect(ready()?.message).toContain('spec.s3.secretName');
    await cluster.clock.advance(60_000);
    expect(api()?.metadata.generation).toBe(generation);
    expect(readConfig()).toContain('s3_store_access_key = key-id\n');
    repair();
    await waitUntilReady();
    expect(api()?.metadata.generation).not.toBe(generation);
    expect(readConfig()).toContain('s3_store_access_key = new\n');
  });

  it('adds and removes the CA only after the check has passed with that change', async () => {
    const { cluster, deploy, failCheck, waitForReason, waitUntilReady, readConfig } = await startFixture();
    await deploy({ s3 });
    const [ca = ''] = rootCertificates;
    const mountsCA = (name: string) =>
      JSON.stringify(cluster.get(Builtin.Deployment, name)?.spec).includes('s3-ca.pem');
    const readUses = () => [
      cluster.readSecret('glance-config', 's3-ca.pem') !== '',
      readConfig().includes('s3_store_cacert'),
      mountsCA('glance-api'),
    ];
    for (const hasCA of [true, false]) {
      const repair = failCheck('untrusted');
      const data = { 'ca.crt': hasCA ? btoa(ca) : null };
      await cluster.admin.mergePatch(Builtin.Secret, { namespace, name: 's3' }, { data });
      await waitForReason('S3CertificateInvalid');
      await cluster.clock.advance(60_000);
      expect(mountsCA('glance-s3-check')).toBe(hasCA);
      expect(readUses()).toEqual([!hasCA, !hasCA, !hasCA]);
      repair();
      await waitUntilReady();
      expect(readUses()).toEqual([hasCA, hasCA, hasCA]);
    }
  });

  it('drops the volume or a bucket only after a confirmation', async () => {
    const { cluster, apply, deploy, waitForReason, waitUntilReady, readConfig } = await startFixture();
    await deploy({});
    await deploy({ s3: { ...s3, keepFileStore: true } });
    expect(readConfig()).toContain('= file:file,s3:s3\nenabled_import_methods = [glance-direct,copy-image]\n');
    const { metadata } = await apply({ s3 });
    await waitForReason('StorageChangeUnconfirmed');
    const annotations = { [Annotation.acceptStorageChange]: String(metadata.generation) };
    await cluster.admin.mergePatch(
      cluster.typeOf('Glance'),
      { namespace, name: 'glance' },
      { metadata: { annotations } },
    );
    await waitUntilReady();
    await apply({ s3: { ...s3, bucket: 'other' } });
    await waitForReason('StorageChangeUnconfirmed');
    expect(readConfig()).toContain('s3_store_bucket = images\n');
  });
});

describe('image import on Ceph', () => {
  it('is disabled by default, converts to raw, and downloads only from the listed hosts', async () => {
    const { cluster, deploy, readConfig, apiVariable } = await startFixture();
    await createCephKeySecrets(cluster.admin, namespace);
    const onCeph = { ceph: testCeph, rbd: {}, replicas: 2 };
    await deploy(onCeph);
    expect(readConfig()).toContain('enabled_import_methods = []\n');
    expect(apiVariable('OS_DEFAULT__WORKER_SELF_REFERENCE_URL')).toBeUndefined();

    await deploy({ ...onCeph, imageImport: {} });
    expect(readConfig()).toMatch(/methods = \[glance-direct]\n.*plugins = \[image_conversion]\n/s);
    expect(apiVariable('OS_DEFAULT__WORKER_SELF_REFERENCE_URL')).toBe('http://$(POD_IP):9292');

    await deploy({ ...onCeph, imageImport: { convertToRaw: false, webDownloadHosts: ['images.example.org'] } });
    expect(readConfig()).toMatch(/methods = \[glance-direct,web-download]\n.*allowed_hosts = \[images.example.org]\n/s);
    expect(readConfig()).not.toContain('image_conversion');
  });
});

describe('the egress policy', () => {
  const tcp = (port: number) => ({ protocol: 'TCP', port });

  it.each([
    ['https://s3.example.org', { ports: [tcp(443)] }],
    ['http://10.0.0.1:8333', { to: [{ ipBlock: { cidr: '10.0.0.1/32' } }], ports: [tcp(8333)] }],
    [
      'http://rgw.rook.svc',
      { to: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'rook' } } }] },
    ],
  ])('allows the S3 server %s', async (endpoint, rule) => {
    const { deploy, storeRules } = await startFixture();
    await deploy({ s3: { ...s3, endpoint } });
    expect(storeRules()).toEqual([rule]);
  });

  it('does not disconnect the running Pods from Ceph while new monitors fail their check', async () => {
    const { cluster, apply, deploy, storeRules, waitFor, waitForReason } = await startFixture();
    const withMonitor = (port: number) => ({ rbd: {}, ceph: { ...testCeph, monitors: [`v2:192.0.2.1:${port}`] } });
    const rule = (port: number) => ({ ports: [tcp(3300), tcp(6789), tcp(port), { ...tcp(6800), endPort: 7568 }] });
    await createCephKeySecrets(cluster.admin, namespace);
    await deploy(withMonitor(13_300));
    const isCheck = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'ceph-check';
    const repair = cluster.world.overridePodBehavior(isCheck, {
      crash: true,
      neverReady: true,
      ...failWith('unreachable'),
    });
    await apply(withMonitor(23_300));
    await waitForReason('CephUnreachable');
    await waitFor(() => JSON.stringify(storeRules()).includes('23300'));
    expect(storeRules()).toEqual([rule(23_300), rule(13_300)]);
    repair();
    await waitFor(() => storeRules()?.length === 1);
    expect(storeRules()).toEqual([rule(23_300)]);
  });
});
