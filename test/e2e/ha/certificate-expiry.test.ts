/** Lets the certificates with which the Pods have started expire under continuous requests. */
import { randomBytes, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { V1PodSpec, V1PodStatus } from '@kubernetes/client-node';
import { beforeAll, expect, it } from 'vitest';
import { issueCertificate } from '../../../src/effects/certificate.ts';
import type { KubeObject } from '../../../src/kube/object.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';
import { clusteredSpecByKind } from '../../support/clustered-specs.ts';
import { runPythonInClientPod, startClientPod } from '../support/cluster-members.ts';
import {
  allowPrivilegedPods,
  createRestrictedNamespace,
  ensureOperator,
  waitForCondition,
  waitForDaemonSetReady,
} from '../support/cluster.ts';
import { deployControlPlane } from '../support/control-plane.ts';
import { ensureTestImage, waitForStableReady } from '../support/disruption.ts';
import { applyObject, kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace } from '../support/minimal-control-plane.ts';
import { findApiOutages, readApiCheckResults, startTrafficGenerator } from '../support/requests.ts';
import { formatOutages, singleReplicaChecks, waitForAllChecksToPass } from './harness.ts';

const testTimeoutMs = 3_600_000;
const allPods = 'app.kubernetes.io/managed-by=openstack-operator,!job-name';
const serverPods = `${allPods},app.kubernetes.io/name in (mariadb,rabbitmq,memcached,ovnnetwork)`;

const exec = (namespace: string, pod: string, ...command: string[]) =>
  kubectl(['exec', '-n', namespace, pod, '--', ...command]);
const statusesOf = ({ status }: KubeObject) => (status as V1PodStatus).containerStatuses ?? [];

interface Cluster {
  readonly kind: string;
  /** The last member. */
  readonly member: string;
  readonly prepare?: (namespace: string) => Promise<unknown>;
  /** Writes to the cluster over a new connection that verifies the certificate. Rejects if that fails. */
  readonly request: (namespace: string) => Promise<unknown>;
  readonly disconnectClients?: (namespace: string) => Promise<unknown>;
}

const clusters: readonly Cluster[] = [
  {
    kind: 'MariaDB',
    member: 'a-2',
    request: (namespace) => {
      const options = [
        '--defaults-file=/etc/mariadb/admin.cnf',
        '--ssl-ca=/etc/mariadb/ca.crt',
        '--ssl-verify-server-cert',
      ];
      return exec(namespace, 'a-0', 'mariadb', ...options, '--execute', 'CREATE OR REPLACE DATABASE requests');
    },
  },
  {
    kind: 'RabbitMQ',
    member: 'a-2',
    prepare: (namespace) =>
      startClientPod(namespace, 'a', [
        ...['username', 'password'].map((key) => ({
          name: key,
          valueFrom: { secretKeyRef: { name: 'a-credentials', key } },
        })),
        { name: 'TRANSPORT_URL', value: `rabbit://$(username):$(password)@a.${namespace}.svc:5671//` },
      ]),
    request: async (namespace) => {
      const program = readFileSync(new URL('calls.py', import.meta.url), 'utf8');
      expect(await runPythonInClientPod(namespace, program, '10')).toMatchObject({ failed: 0 });
    },
  },
  {
    kind: 'OVNNetwork',
    member: 'a-sb-db-2',
    prepare: async (namespace) => {
      await allowPrivilegedPods(namespace);
      await kubectl(['label', 'node', 'node1', '--overwrite', `openstack.k8s.io/network=${namespace}.a`]);
      await waitForDaemonSetReady(namespace, 'a-controller');
    },
    // The command returns when the change has passed through ovn-northd and ovn-controller.
    request: (namespace) => {
      const remotes = [0, 1, 2].map((ordinal) => `ssl:a-nb-db-${ordinal}.${namespace}.svc.cluster.local:6641`).join();
      const sync = `ovn-nbctl -p tls.key -c tls.crt -C ca.crt --db=${remotes} --timeout=60 --wait=hv sync`;
      return exec(namespace, 'a-nb-db-0', 'sh', '-ec', `cd /etc/ovn-transport; ${sync}`);
    },
    disconnectClients: async (namespace) => {
      for (const db of ['nb', 'sb'])
        for (const ordinal of [0, 1, 2])
          await exec(
            namespace,
            `a-${db}-db-${ordinal}`,
            'ovs-appctl',
            '-t',
            `/run/ovn/ovn${db}_db.ctl`,
            'ovsdb-server/reconnect',
          );
    },
  },
];

beforeAll(async () => {
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  await ensureOperator();
});

it.each(clusters)(
  'a cluster of $kind outlives its certificates without a restart or a failed request',
  async ({ kind, member, prepare, request, disconnectClients }) => {
    const namespace = `expiry-${kind.toLowerCase()}`;
    await createRestrictedNamespace(namespace);
    const spec = { ...clusteredSpecByKind[kind]?.(3), spread: 'Preferred' };
    await applyObject({ apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name: 'a', namespace }, spec });
    await prepare?.(namespace);
    await waitForCondition(namespace, `${kind}/a`, 'Ready', 300);
    const expiry = await restartWithShortLivedCertificates(namespace, 8);
    await waitFor(
      'the first request',
      60,
      () =>
        request(namespace).then(
          () => true,
          () => false,
        ),
      2000,
    );
    await expectReload(namespace, expiry, () => request(namespace));

    await disconnectClients?.(namespace);
    await request(namespace);
    await replacePods(namespace, `statefulset.kubernetes.io/pod-name=${member}`);
    await waitForCondition(namespace, `${kind}/a`, 'Ready');
    await kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(120)]);
  },
  testTimeoutMs,
);

it(
  'a minimal cloud outlives its certificates, and fails requests only while Glance restarts',
  async () => {
    const namespace = controlPlaneNamespace;
    await deployControlPlane();
    await ensureTestImage();
    const expiry = await restartWithShortLivedCertificates(namespace, 15);
    await startTrafficGenerator(namespace, `${controlPlaneName}-keystone`, { writes: true, role: 'member' });
    await waitForAllChecksToPass(Date.now());
    const start = Date.now();
    await expectReload(namespace, expiry);
    await waitForAllChecksToPass(await waitForStableReady(60));

    const results = await readApiCheckResults(namespace, start);
    const outages = findApiOutages(results);
    console.log(`${results.length} requests; ${formatOutages(outages, start) || 'none failed'}`);
    const [glance] = await listObjects(namespace, 'pods', '-l', `${allPods},app.kubernetes.io/name=glance`);
    const ready = (glance!['status'] as V1PodStatus).conditions?.find(({ type }) => type === 'Ready');
    // The endpoint of a ready Pod needs time to reach kube-proxy.
    const glanceBackAt = Date.parse(String(ready?.lastTransitionTime)) + 5000;
    expect(glanceBackAt).toBeLessThan(expiry);
    // Nova needs Glance to create an instance.
    const needsGlance = [...singleReplicaChecks, 'server'];
    expect(
      results.filter(({ ok, service, at }) => !ok && !(needsGlance.includes(service) && at < glanceBackAt)),
    ).toEqual([]);

    // These Pods open new connections to the database, the broker and OVN.
    await replacePods(
      namespace,
      `${allPods},app.kubernetes.io/name in (nova,neutron),app.kubernetes.io/component in (conductor,server)`,
    );
    await waitForAllChecksToPass(Date.now());
  },
  testTimeoutMs,
);

/**
 * Pauses all custom resources, shortens the lifetime of every leaf certificate and of its copies, and restarts all Pods.
 * Returns the time of expiry.
 */
async function restartWithShortLivedCertificates(namespace: string, minutes: number): Promise<number> {
  await kubectl(['annotate', '-n', namespace, 'openstack', '--all', `${Annotation.paused}=true`]);
  const notAfter = Date.now() + minutes * 60_000;
  const secrets = (await listObjects(namespace, 'secrets')).map(({ metadata, data = {} }) => ({
    name: metadata.name,
    files: Object.entries(data as Record<string, string>).map(([key, value]) => [key, atob(value).trim()] as const),
  }));
  const pairs = secrets.flatMap(({ files }) => {
    const { 'tls.crt': certificate, 'tls.key': key = '' } = Object.fromEntries(files);
    return certificate === undefined ? [] : [{ certificate, key, parsed: new X509Certificate(certificate) }];
  });
  const shortened = new Map<string, string>();
  for (const { certificate, key, parsed } of pairs.filter((pair) => !pair.parsed.ca)) {
    const request = {
      usage: parsed.keyUsage.length === 1 ? 'server' : 'peer',
      subject: { commonName: 'short-lived' },
      dnsNames: parsed.subjectAltName?.match(/(?<=DNS:)[^,]+/g) ?? [],
      notBefore: parsed.validFromDate.getTime(),
      notAfter,
    } as const;
    const ca = pairs.find((pair) => parsed.checkIssued(pair.parsed));
    shortened.set(certificate, await issueCertificate(key, request, { bytes: randomBytes, fraction: () => 0 }, ca));
  }
  for (const { name, files } of secrets.filter((secret) => secret.files.some(([, text]) => shortened.has(text)))) {
    const stringData = Object.fromEntries(files.map(([key, text]) => [key, shortened.get(text)]));
    await kubectl(['patch', '-n', namespace, 'secret', name, '-p', JSON.stringify({ stringData })]);
  }
  await replacePods(namespace, allPods);
  return notAfter;
}

/** Resumes the custom resources, and repeats `request` until after the expiry. No server may restart. */
async function expectReload(namespace: string, expiry: number, request?: () => Promise<unknown>): Promise<void> {
  const listServers = () => listObjects(namespace, 'pods', '-l', serverPods);
  const containerIDs = (pods: KubeObject[]) =>
    pods.flatMap(statusesOf).map(({ name, containerID }) => [name, containerID]);
  const before = await listServers();
  const listeners = before.flatMap(({ metadata, spec }) =>
    (spec as V1PodSpec).containers.flatMap(({ name, env }) => {
      const directory = env
        ?.find((each) => each.name === 'TLS_LISTENERS')
        ?.value?.split(':')
        .at(-1);
      return directory === undefined ? [] : [{ container: ['-n', namespace, metadata.name, '-c', name], directory }];
    }),
  );
  expect(listeners.length).toBeGreaterThanOrEqual(3);
  for (const { container, directory } of listeners) {
    const mounted = new X509Certificate(await kubectl(['exec', ...container, '--', 'cat', `${directory}/tls.crt`]));
    expect(mounted.validToDate.getTime()).toBeLessThanOrEqual(expiry);
  }

  console.log(`${namespace}: the renewal starts ${Math.round((expiry - Date.now()) / 1000)} s before the expiry`);
  await kubectl(['annotate', '-n', namespace, 'openstack', '--all', `${Annotation.paused}-`]);
  const hasExpired = async (): Promise<boolean> => {
    const startedAt = Date.now();
    await request?.();
    // HAProxy needs several failed checks to reject an agent.
    return startedAt > expiry + 15_000;
  };
  await waitFor('the certificates to expire', 900, hasExpired, 2000);
  expect(containerIDs(await listServers())).toEqual(containerIDs(before));
  for (const { container } of listeners)
    expect(await kubectl(['logs', ...container]), container.join(' ')).toContain('Verified the renewed certificate');
}

/** Deletes the selected Pods, and waits until their replacements are ready. */
async function replacePods(namespace: string, selector: string): Promise<void> {
  const list = () => listObjects(namespace, 'pods', '-l', selector);
  const old = (await list()).filter(({ metadata }) => !metadata.deletionTimestamp).map(({ metadata }) => metadata.uid);
  expect(old).not.toEqual([]);
  await kubectl(['delete', 'pods', '-n', namespace, '-l', selector, '--wait=false']);
  const isReplacement = (pod: KubeObject): boolean =>
    !old.includes(pod.metadata.uid) && statusesOf(pod).length > 0 && statusesOf(pod).every(({ ready }) => ready);
  const areReplaced = (pods: KubeObject[]): boolean => pods.length === old.length && pods.every(isReplacement);
  await waitFor(`new Pods for ${selector}`, 180, async () => areReplaced(await list()), 3000);
}
