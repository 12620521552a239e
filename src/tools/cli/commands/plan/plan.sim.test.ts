import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { checkOutput, restoreSpec, startCloud } from '../../../../../test/support/backup-cloud.ts';
import { createTestCli } from '../../../../../test/support/cli.ts';
import {
  createReadyCluster,
  isReady,
  keystoneStack,
  minimalControlPlane,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { defaultOperatorConfig } from '../../../../machines/openstack/operator.ts';
import { lastAppliedAnnotation } from '../../../plan/manifests.ts';
import { Plan } from '../../../plan/schema.ts';
import { runCli } from '../../run.ts';

const folder = mkdtempSync(join(tmpdir(), 'plan-'));
afterAll(() => rmSync(folder, { recursive: true }));

const manifest = (kind: string, spec: object = {}) => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind,
  metadata: { name: kind.toLowerCase() },
  spec,
});
const secret = (password: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'mine', namespace: 'default' },
  stringData: { password },
});
const annotated = (key: string, value: string) => ({
  ...manifest('Keystone'),
  metadata: { name: 'keystone', annotations: { [`openstack.k8s.io/${key}`]: value } },
});
const fastClass = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'fast' },
  provisioner: 'a',
};
const newImage = { image: 'quay.io/openstack.kolla/keystone:new' };

function writeManifests(name: string, documents: readonly (object | string)[]): string {
  writeFileSync(
    join(folder, name),
    documents.map((each) => (typeof each === 'string' ? each : stringify(each))).join('---\n'),
  );
  return join(folder, name);
}

/** Runs the command, and asserts that it writes nothing. Without a cluster, any connection fails. */
async function run(cluster: TestCluster | undefined, documents: readonly (object | string)[], ...flags: string[]) {
  let output = '';
  const version = cluster?.world.api.store.version;
  const cli = createTestCli(
    { client: cluster?.admin, clock: cluster?.clock } as never,
    (text) => (output += text),
    cluster ? {} : { connect: () => Promise.reject(new Error('no kubeconfig')) },
  );
  const code = await runCli(['plan', '-f', writeManifests('new.yaml', documents), ...flags], cli);
  expect(cluster?.world.api.store.version).toBe(version);
  return { code, output };
}

async function plan(...args: Parameters<typeof run>) {
  const { code, output } = await run(...args, '-o', 'json');
  expect(output).toMatch(/^{/);
  return { code, ...Plan.parse(JSON.parse(output)) };
}

describe('kubectl openstack plan', () => {
  it.each([
    ['Keystone', {}, { code: 0, jobs: [], workloads: [], paths: [] }],
    [
      'Keystone',
      { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'insecure_debug', value: 'true' }] },
      {
        warnings: expect.arrayContaining([expect.stringContaining('insecure_debug')]),
        security: [{ message: expect.stringContaining('insecure_debug') }],
      },
    ],
    ['Keystone', { replicas: 3 }, { code: 1, workloads: [{ action: 'scale', pods: 2 }] }],
    [
      'Keystone',
      newImage,
      {
        code: 1,
        jobs: [{ object: 'Job/keystone-image-check' }, { object: 'Job/keystone-db-sync' }],
        estimatedSeconds: expect.any(Number),
      },
    ],
    ['Keystone', { policyOverrides: { a: '!' } }, { code: 1, jobs: [{ isCheck: true }] }],
    ['MariaDB', { podLabels: { a: 'b' } }, { code: 2, downtime: [{ resource: 'Keystone/keystone' }] }],
    ['MariaDB', { storage: { size: '100Gi' } }, { code: 2, irreversible: [{ resource: 'MariaDB/mariadb' }] }],
    ['Keystone', { image: 'example.org/a:1' }, { code: 4, workloads: [], holds: [{ resource: 'Keystone/keystone' }] }],
  ])('plans %s with %j', async (kind, spec, expected) => {
    expect(await plan(await createReadyCluster(keystoneStack), [manifest(kind, spec)])).toMatchObject(expected);
  });

  it('removes a field of the last apply, and keeps a field that a patch set', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    await cluster.apply('Keystone', 'keystone', { podLabels: { a: 'b' } });
    await cluster.admin.mergePatch(
      cluster.typeOf('Keystone'),
      { namespace: 'default', name: 'keystone' },
      { spec: newImage },
    );
    expect((await plan(cluster, [manifest('Keystone')], '--server-side')).changes).toMatchObject([
      { fields: [{ path: 'spec.podLabels.a', before: 'b' }] },
    ]);
  });

  it('reports the dropped database of a service that a client-side apply added and now omits', async () => {
    const [kind, name, spec] = minimalControlPlane;
    const cluster = await createReadyCluster([minimalControlPlane]);
    const withHeat = { spec: { ...spec, heat: { deletionPolicy: 'Delete' } } };
    const metadata = { annotations: { [lastAppliedAnnotation]: JSON.stringify(withHeat) } };
    await cluster.admin.mergePatch(cluster.typeOf(kind), { namespace: 'default', name }, { ...withHeat, metadata });
    const operator = await cluster.start();
    expect(await cluster.clock.advanceUntil(() => isReady(cluster.cr('Heat', `${name}-heat`)))).toBe(true);
    operator.kill();
    const held = await plan(cluster, [{ ...manifest(kind, spec), metadata: { name } }]);
    expect(held).toMatchObject({
      code: 4,
      deletedData: [],
      approvals: [{ losses: [expect.stringContaining('Heat')] }],
    });
    const annotations = Object.fromEntries(held.approvals.map(({ annotation, value }) => [annotation, value]));
    const { code, deletedData } = await plan(cluster, [{ ...manifest(kind, spec), metadata: { name, annotations } }]);
    expect(deletedData.map(({ object }) => object)).toContain(`Job/${name}-heat-db-drop`);
    expect(code).toBe(5);
  });

  it('continues an upgrade without repeating its migration, and plans its rollback', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    await cluster.start();
    cluster.world.overridePodBehavior(
      (pod) => JSON.stringify(pod['spec']).includes(':2026.2') && pod.metadata.name.includes('api'),
      { pullMs: 60_000 },
    );
    await cluster.apply('Keystone', 'keystone', { release: '2026.2' });
    await cluster.clock.advance(10_000);
    expect(await plan(cluster, [manifest('Keystone', { release: '2026.2' })])).toMatchObject({
      code: 1,
      changes: [],
      jobs: [],
      workloads: [{ action: 'restart' }],
    });
    expect(await plan(cluster, [manifest('Keystone', { release: '2026.1' })])).toMatchObject({ code: 1, downtime: [] });
  });

  it.each([
    [{ release: '2026.2' }, /would be held/],
    [{ memcached: { release: '2026.2' } }, /would keep the release 2026.2/],
  ])('reports that the removal of %j does not undo it', async (spec, message) => {
    const [kind, name, base] = minimalControlPlane;
    const cloud = { ...manifest(kind, { ...base, ...spec }), metadata: { name } };
    expect((await plan(await createReadyCluster([minimalControlPlane]), [cloud])).irreversible[0]?.message).toMatch(
      message,
    );
  });

  it('prints the summary that the README shows for an upgrade', async () => {
    const [summary] = /(?<=^Plan for the namespace openstack)[^…]+/m.exec(readFileSync('README.md', 'utf8')) ?? [];
    const upgrade = `${readFileSync('samples/controlplane-minimal.yaml', 'utf8')}  release: "2026.2"\n`;
    expect(summary).toContain('Workloads:');
    const { output } = await run(await createReadyCluster([minimalControlPlane]), [upgrade]);
    expect(output).toContain(summary);
    expect(output).toMatch(/older images of .*RabbitMQ.*spec\.rabbitmq\.release/s);
  });

  it.each([
    ['admin-password=1', { code: 2, irreversible: [{ object: 'Secret/keystone-admin-password' }] }],
    ['db-password=1', { downtime: [], irreversible: [{ object: 'Secret/keystone-db-password' }] }],
    ['db-password=1:force', { downtime: [{ object: 'Keystone/keystone' }] }],
    ['admin=1', { warnings: expect.arrayContaining([expect.stringContaining('admin-password')]) }],
  ])('plans the rotation %s', async (value, expected) => {
    expect(await plan(await createReadyCluster(keystoneStack), [annotated('rotate', value)])).toMatchObject(expected);
  });

  it('plans the deletion of a Namespace other than the current one', async () => {
    const cluster = await createReadyCluster(keystoneStack, { namespace: 'cloud' });
    const { deletedData } = await plan(
      cluster,
      [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'cloud' } }],
      '--delete',
    );
    expect(deletedData.map(({ object }) => object)).toContain('PersistentVolumeClaim/data-mariadb-0');
  });

  it('reports that a blocked deletion cannot be undone', async () => {
    expect(await plan(await createReadyCluster(keystoneStack), [manifest('MariaDB')], '--delete')).toMatchObject({
      code: 2,
      holds: [{}],
      irreversible: [{ object: 'MariaDB/mariadb' }],
    });
  });

  it('reports that a new or running restore replaces the databases', async () => {
    const cloud = await startCloud();
    expect((await plan(cloud, [manifest('OpenStackRestore', restoreSpec)])).warnings.join()).toContain(
      'replaces all databases',
    );
    cloud.override('check', checkOutput());
    await cloud.restore('r', {});
    // The reconcile that creates the Job also writes the status, which must not count as a write of the plan.
    await cloud.until(() => cloud.cr('OpenStackRestore', 'r')?.status?.cause?.name.startsWith('r-import') === true);
    expect(await plan(cloud, [cloud.controlPlane()!])).toMatchObject({
      code: 5,
      deletedData: [{ object: 'Job/r-import' }],
    });
  });

  it('reports a crash that the change does not repair', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    await cluster.start();
    cluster.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('keystone-api'), { crash: true });
    await cluster.clock.advance(60_000);
    expect(await plan(cluster, [manifest('Keystone')])).toMatchObject({ code: 4 });
    expect(await plan(cluster, [manifest('Keystone', newImage)])).toMatchObject({
      holds: [],
      warnings: expect.arrayContaining([expect.stringContaining('already unavailable')]),
    });
    expect(await plan(cluster, [manifest('Memcached')])).toMatchObject({ code: 0 });
  });

  it.each(['Retain', 'Delete'])(
    'lists the data that a deletion with the policy %s destroys',
    async (deletionPolicy) => {
      const cluster = await createReadyCluster(keystoneStack);
      await cluster.apply('Keystone', 'keystone', { deletionPolicy });
      const { code, deletedData } = await plan(cluster, [manifest('Keystone')], '--delete');
      const expected = expect.arrayContaining(['Job/keystone-db-drop', 'Secret/keystone-credential-keys']);
      expect([code, deletedData.map(({ object }) => object)]).toEqual([5, deletionPolicy === 'Delete' ? expected : []]);
    },
  );

  it('masks the old, the current and the new password', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    const operator = await cluster.start();
    await cluster.admin.create(Builtin.Secret, secret('hunter$1'));
    await cluster.apply('Keystone', 'keystone', { database: { secretName: 'mine' } });
    await cluster.clock.advance(10_000);
    expect(isReady(cluster.cr('Keystone', 'keystone'))).toBe(true);
    operator.kill();
    await cluster.admin.mergePatch(Builtin.Secret, secret('').metadata, secret("hunter'2"));
    const { output, code } = await run(cluster, [secret('hunter@3')]);
    expect(output).toMatch(/^ {2}- connection = mysql.*\(sensitive\)@/m);
    expect(output).not.toMatch(/hunter|aHVudGVy/);
    expect(code).toBe(2);
  });

  it('does not mask an option that equals a password, which would confirm a guess', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    await cluster.admin.create(Builtin.Secret, secret('hunter2'));
    const extraConfig = [{ file: 'keystone.conf', section: 'DEFAULT', key: 'instance_name', value: 'hunter2' }];
    const { files } = await plan(cluster, [manifest('Keystone', { extraConfig })]);
    expect(files.flatMap(({ diff }) => diff)).toContain('+ instance_name = hunter2');
  });

  it('hides a short value that extraConfig reads from a Secret, when it is added, changed and removed', async () => {
    const source = (value: string) => ({ ...secret(''), stringData: { instance_name: value } });
    const option = { file: 'keystone.conf', section: 'DEFAULT', key: 'instance_name' };
    const other = { ...option, key: 'debug', value: 'true' };
    const extraConfig = [other, { ...option, secretName: 'mine' }];
    const stack = [...keystoneStack.slice(0, 2), ['Keystone', 'keystone', { extraConfig }] as const];
    const secrets = [source('hunter2')];
    for (const [cluster, document, line] of [
      [await createReadyCluster(keystoneStack, { secrets }), manifest('Keystone', { extraConfig }), '+'],
      [await createReadyCluster(stack, { secrets }), source('hunter3'), '-'],
      [await createReadyCluster(stack, { secrets }), manifest('Keystone', { extraConfig: [other] }), '-'],
    ] as const) {
      const result = await plan(cluster, [document], '--server-side', '--force-conflicts');
      expect(result.files.flatMap(({ diff }) => diff)).toContain(`${line} instance_name = (sensitive)`);
      expect(JSON.stringify(result)).not.toContain('hunter');
    }
  });

  it('assumes that an unknown Secret has the key of an option', async () => {
    const servers = [manifest('MariaDB'), manifest('Memcached')];
    const extraConfig = [{ file: 'keystone.conf', section: 'plugin', key: 'api_key', secretName: 'mine' }];
    const from = writeManifests('old.yaml', [...servers, manifest('Keystone')]);
    const documents = [...servers, manifest('Keystone', { extraConfig, caBundleSecretName: 'ca' })];
    expect(await plan(undefined, documents, '--from', from)).toMatchObject({
      code: 1,
      workloads: [{ action: 'restart' }],
    });
  });

  it('applies a StorageClass and a Job, and ignores the objects of other namespaces and operators', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    const database = { ...manifest('MariaDB', { storage: { storageClassName: 'fast' } }), metadata: { name: 'new' } };
    const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'example.org/a:1' }] } };
    const { code, changes, warnings } = await plan(
      cluster,
      [
        database,
        fastClass,
        { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'seed' }, spec: { template } },
        { ...secret('a'), metadata: { name: 'mine', namespace: 'monitoring' } },
        { ...manifest('Keystone', newImage), metadata: { name: 'keystone', namespace: 'staging' } },
        { ...database, apiVersion: 'k8s.mariadb.com/v1alpha1' },
      ],
      '-n',
      'default',
    );
    expect(changes.map(({ object }) => object)).toEqual(['MariaDB/new', 'StorageClass/fast', 'Job/seed']);
    expect(warnings).toContainEqual(expect.stringMatching(/Keystone\/keystone.*staging.*Secret\/mine.*MariaDB\/new/));
    expect(code).toBe(1);
  });

  it('keeps a container that a webhook injected into an unchanged Pod', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    const pod = (...names: string[]) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'tools', namespace: 'default' },
      spec: { containers: names.map((name) => ({ name, image: 'example.org/a:1' })) },
    });
    await cluster.admin.create(Builtin.Pod, pod('main', 'sidecar'));
    expect(await plan(cluster, [pod('main')])).toMatchObject({ code: 0 });
  });

  it.each([
    [['a', 'b'], []],
    [['a'], ['-n', 'b']],
  ])('rejects custom resources in the namespaces %j with the flags %j', async (namespaces, flags) => {
    const documents = namespaces.map((namespace) => ({ ...manifest('Memcached'), metadata: { name: 'a', namespace } }));
    expect(await run(await createReadyCluster(keystoneStack), documents, ...flags)).toEqual({
      code: 3,
      output: expect.stringContaining('--namespace'),
    });
  });

  it('uses the settings of the operator, and warns about its version', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    const leader = { version: '9.9.9', settings: { ...defaultOperatorConfig, allowedImages: ['example.org'] } };
    const metadata = {
      namespace: 'operator',
      name: 'openstack-operator',
      annotations: { 'openstack.k8s.io/leader': JSON.stringify(leader) },
    };
    await cluster.admin.create(Builtin.Lease, { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata });
    expect(await plan(cluster, [manifest('Keystone', { image: 'example.org/a:1' })])).toMatchObject({
      code: 1,
      warnings: [expect.stringContaining('9.9.9')],
    });
  });

  it.each([
    [
      [manifest('Keystone', { replicas: -1, imag: 'a' }), manifest('MariaDB', { replicas: 'two' })],
      /spec\.imag[^]*Keystone\/keystone: spec\.replicas[^]*MariaDB\/mariadb: spec\.replicas/,
    ],
    [[{ ...manifest('Keystone'), metadata: { name: 'keystone', namepsace: 'a' } }], /metadata\.namepsace/],
    [[manifest('Keyston')], /Keyston\/keyston: .*Keystone/],
    [['a: 1\npassword: "hunter\n'], /^Error: \S+new\.yaml:\d(?![^]*hunter)/],
    [['a: *hunter\n', 'a: |hunter\n'], /^(?![^]*hunter).*new\.yaml:1: .*\n.*new\.yaml:3/],
    [[{ ...manifest('Keystone'), apiVersion: 'openstack.org/v1alpha1' }], /apiVersion must be/],
    [[manifest('Keystone'), manifest('Keystone')], /twice/],
    [
      [{ ...secret(''), data: { a: 'hunter$', b: 'YQ==' }, stringData: { c: 1 } }],
      /^(?![^]*hunter).*data\.a: .*\n.*stringData\.c/,
    ],
    [['spec: {}\n'], /new\.yaml:1: .*metadata\.name/],
  ])('reports all errors of the manifests %j', async (documents, expected) => {
    expect(await run(await createReadyCluster(keystoneStack), documents)).toEqual({
      code: 3,
      output: expect.stringMatching(expected),
    });
  });
});

describe('kubectl openstack plan --from', () => {
  const stack = (spec: object) => [
    manifest('MariaDB', { nodeSelector: { role: 'db' }, storage: { storageClassName: 'fast' } }),
    manifest('Memcached'),
    manifest('Keystone', { database: { secretName: 'mine' }, ...spec }),
  ];

  it.each(['text', 'markdown'])('prints %s without a cluster', async (format) => {
    const from = writeManifests('old.yaml', stack({ replicas: 2 }));
    expect(
      await run(
        undefined,
        stack({ extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] }),
        '--from',
        from,
        '-o',
        format,
      ),
    ).toMatchSnapshot();
  });

  it('resumes a resource that the old manifests pause', async () => {
    const servers = [manifest('MariaDB'), manifest('Memcached')];
    const from = writeManifests('old.yaml', [...servers, annotated('paused', 'true')]);
    expect(await plan(undefined, [...servers, manifest('Keystone', newImage)], '--from', from)).toMatchObject({
      code: 1,
      workloads: [{ action: 'restart' }],
    });
  });

  it('replaces an assumed StorageClass with that of the manifests', async () => {
    const [database = {}] = stack({});
    expect(
      await plan(undefined, [database, fastClass], '--from', writeManifests('old.yaml', [database])),
    ).toMatchObject({
      code: 1,
      changes: [{ object: 'StorageClass/fast', action: 'create' }],
    });
  });

  it('deletes an object that only the old manifests contain', async () => {
    const from = writeManifests('old.yaml', stack({}));
    expect(await plan(undefined, stack({}).slice(0, 2), '--from', from)).toMatchObject({
      code: 5,
      changes: [{ action: 'delete' }],
    });
  });

  it('shows both rollouts of a RabbitMQ upgrade from 4.0 to 4.3, and that it cannot be undone', async () => {
    const cluster = await createReadyCluster([['RabbitMQ', 'rabbitmq', { release: '2025.1' }]]);
    const { paths, jobs, irreversible } = await plan(cluster, [manifest('RabbitMQ', { release: '2026.2' })]);
    const states = paths.flatMap((path) => (path.workflow === 'Upgrade' ? path.states : []));
    expect(states.filter((state) => state === 'UpgradingMembers')).toHaveLength(2);
    expect(jobs.map(({ object }) => object)).toContain('Job/rabbitmq-feature-flags');
    expect(irreversible).toMatchObject([{ resource: 'RabbitMQ/rabbitmq' }]);
  });

  it('reports the restart of Open vSwitch in a cloud with cert-manager and a Gateway', async () => {
    const cloud = (ovnNetwork: object) =>
      [
        manifest('OpenStackControlPlane', {
          ovnNetwork,
          tls: { enabled: true, issuerRef: { name: 'ca' } },
          endpoints: { public: { domains: ['example.org'], gateway: { name: 'public' } } },
        }),
      ].map((each) => Object.assign(each, { metadata: { name: 'cloud' } }));
    const { code, traffic } = await plan(
      undefined,
      cloud({ podLabels: { a: 'b' } }),
      '--from',
      writeManifests('old.yaml', cloud({})),
    );
    expect([code, traffic.map(({ object }) => object).toSorted()]).toEqual([
      2,
      ['DaemonSet/cloud-ovn-controller', 'DaemonSet/cloud-ovn-ovs'],
    ]);
  });
});
