import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { backupSpec, confirmRestore, createBackupObjects } from '../../../../test/support/backup-cloud.ts';
import { createCephKeySecrets } from '../../../../test/support/ceph.ts';
import { createTestCli } from '../../../../test/support/cli.ts';
import { createIdentitySecret, testProvider } from '../../../../test/support/identity.ts';
import { readReferenceCloud } from '../../../../test/support/reference-cloud.ts';
import { conditionOf, createTestCluster, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { defaultOperatorConfig } from '../../../machines/openstack/operator.ts';
import { isGate } from '../../../../test/support/tier.ts';
import { Builtin, ofType } from '../../../kube/object.ts';
import { runCli } from '../run.ts';

const folder = mkdtempSync(join(tmpdir(), 'images-'));
afterAll(() => rmSync(folder, { recursive: true }));

function writeManifest(kind: string, spec: object, file = 'new.yaml'): string {
  writeFileSync(
    join(folder, file),
    stringify({ apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name: 'c' }, spec }),
  );
  return join(folder, file);
}

async function run(...flags: string[]) {
  let output = '';
  const cli = createTestCli({} as never, (text) => (output += text), {
    connect: () => Promise.reject(new Error('no kubeconfig')),
  });
  return { code: await runCli(['images', ...flags], cli), lines: output.trimEnd().split('\n') };
}

it('lists the images before and after an upgrade, for the flags of the operator', async () => {
  const from = writeManifest('RabbitMQ', { release: '2025.2' }, 'old.yaml');
  const to = writeManifest('RabbitMQ', { release: '2026.1' });
  expect(await run('--from', from, '-f', to, '--operator-flags', '--distro=debian --image-prefix=a.example/b')).toEqual(
    {
      code: 0,
      lines: ['a.example/b/rabbitmq:2025.2-debian-bookworm', 'a.example/b/rabbitmq:2026.1-debian-trixie'],
    },
  );
});

it('lists the images of an upgrade that would wait for a backup', async () => {
  const from = writeManifest('MariaDB', { release: '2025.1' }, 'old.yaml');
  const { code, lines } = await run('--from', from, '-f', writeManifest('MariaDB', { release: '2026.1' }));
  expect([code, lines]).toEqual([
    0,
    ['2025.1', '2026.1'].map((tag) => expect.stringContaining(`mariadb-server:${tag}`)),
  ]);
});

it('assumes that the Secrets and ConfigMaps of overrides exist', async () => {
  const overrides = [{ env: { TZ: 'UTC' }, files: [{ secretName: 'a' }, { configMapName: 'b' }] }];
  expect(await run('-f', writeManifest('Memcached', { overrides }), '--operator-flags', '--allowed-env=TZ')).toEqual({
    code: 0,
    lines: [expect.stringContaining('/memcached:')],
  });
});

it('fails instead of printing an incomplete list', async () => {
  const spec = { release: '2026.1', imagePins: [{ release: '2025.1', tag: '2025.1-a' }] };
  const { code, lines } = await run('-f', writeManifest('Memcached', spec));
  expect(code).not.toBe(0);
  expect(lines.at(-1)).toMatch(/spec\.imagePins.* memcached .*2026\.1/);
});

it.skipIf(isGate)(
  'lists exactly the images of a full cloud with a backup and a restore, and each can be pinned',
  async () => {
    const digest = `sha256:${'1'.repeat(64)}`;
    const pin = { release: '2026.1', tag: '2026.1-20261201' };
    const spec = {
      ...readReferenceCloud().controlPlane.spec,
      availability: 'HA',
      networkPolicy: { nodeCIDRs: ['10.0.0.0/24'] },
      endpoints: { public: { domains: ['cloud.example.org'], service: { type: 'NodePort' }, consoles: true } },
      keystone: { oidc: testProvider },
      // Only the backup then needs Kolla's Glance image.
      glance: { rbd: {}, image: `quay.io/openstack.kolla/site-glance:2026.1@${digest}` },
      nova: { rbd: {} },
      designate: {},
      manila: {},
    };
    const { code, lines } = await run('-f', writeManifest('OpenStackControlPlane', { ...spec, imagePins: [pin] }));
    expect(code, lines.join('\n')).toBe(0);
    const names = lines.map((image) => image.split(/[/:]/)[2]);
    const documented = readFileSync('docs/reference/image-requirements.md', 'utf8').match(
      /(?<=^\| `)[a-z-]+(?=` +\|)/gm,
    );
    expect(names).toEqual(expect.arrayContaining([...documented!, 'haproxy']));

    const labels = { 'openstack.k8s.io/network': 'default.c-ovn', 'openstack.k8s.io/compute': 'default.c-nova' };
    const cluster = await createTestCluster({ nodes: ['a', 'b', 'c'].map((name) => ({ name, labels })) });
    const { admin, world, clock, cr } = cluster;
    const used = new Set<string | undefined>();
    world.api.store.subscribe(Builtin.Pod, ({ object }) => {
      const { containers = [], initContainers = [] } = ofType(Builtin.Pod, object)?.spec ?? {};
      for (const { image } of [...containers, ...initContainers]) used.add(image);
    });
    const metadata = { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } };
    await admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata });
    await createCephKeySecrets(admin, namespace);
    await createIdentitySecret(admin, namespace);
    await createBackupObjects(admin);
    await cluster.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
    onTestFinished(cluster.stop);
    const digests = Object.fromEntries(names.map((name) => [name, digest]));
    for (const [kind, each] of Object.entries({
      OpenStackControlPlane: { ...spec, imagePins: [{ ...pin, digests }] },
      OpenStackBackup: backupSpec,
      OpenStackRestore: { controlPlaneRef: 'c', backupRef: 'c', privateKeySecretName: 'keys' },
    })) {
      await cluster.apply(kind, 'c', each);
      if (kind === 'OpenStackRestore') await confirmRestore(admin, cluster.typeOf(kind), { namespace, name: 'c' });
      expect(await clock.advanceUntil(() => isReady(cr(kind, 'c'))), conditionOf(cr(kind, 'c'), 'Ready')?.message).toBe(
        true,
      );
    }
    expect(used).toEqual(new Set(lines.map((image) => `${image.split('@')[0]}@${digest}`)));
  },
  900_000,
);
