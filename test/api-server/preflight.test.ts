/** Runs `kubectl openstack preflight` on a cluster without the operator and its CRDs. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { NodeFacts } from '../../src/tools/cli/commands/preflight/node-checks.ts';
import type { CheckResult } from '../../src/tools/cli/commands/preflight/result.ts';
import { spawnKubectlPlugin } from '../support/plugin.ts';
import { createUserKubeconfig, startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { readReferenceCloud } from '../support/reference-cloud.ts';
import { ENABLED_LABEL } from '../../src/machines/openstack/operator.ts';

let cluster: BareCluster;
beforeAll(() => {
  cluster = startBareCluster('test-preflight', { nodes: 1 });
  createNamespace('cloud', 'restricted');
});
afterAll(() => cluster.stop());

const kubectl = (line: string, ...args: string[]) => cluster.runKubectl(...line.split(' '), ...args);
const patchStatus = (object: string, status: object) =>
  kubectl(`patch ${object} --subresource=status --type=merge -p`, JSON.stringify({ status }));

function apply(object: object): void {
  execFileSync(cluster.kubectl, ['--kubeconfig', cluster.kubeconfig, 'apply', '-f-'], {
    input: JSON.stringify(object),
  });
}

function createNamespace(name: string, level: string): void {
  apply({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels: { [ENABLED_LABEL]: 'true', 'pod-security.kubernetes.io/enforce': level } },
  });
  kubectl(`wait -n ${name} --for=create serviceaccount/default`);
}

function writeManifest(kind: string, spec: object): string {
  const file = join(cluster.dir, 'manifest.json');
  writeFileSync(
    file,
    JSON.stringify({ apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name: 'main' }, spec }),
  );
  return file;
}

/** Runs the command, and compares its exit code and all results that did not pass. */
async function expectPreflight(args: string, code: number, problems: string[], kubeconfig = cluster.kubeconfig) {
  const run = await spawnKubectlPlugin(kubeconfig, 'preflight', '-o', 'json', ...args.split(' ')).exited;
  expect(run.code, run.stdout + run.stderr).toBe(code);
  const { results } = JSON.parse(run.stdout) as { results: CheckResult[] };
  const lines = results
    .filter(({ status }) => status !== 'passed')
    .map(({ status, check, message }) => `${status} ${check} ${message}`);
  expect(lines).toEqual(problems.map((pattern) => expect.stringMatching(pattern)));
  return results.map(({ check }) => check);
}

it('passes on an empty cluster, and sends no write other than a dry run', async () => {
  expect(await expectPreflight('-n cloud', 0, [])).toEqual([
    'Kubernetes',
    'Permissions',
    'Namespace',
    'Manifests',
    'StorageClass',
    'Capacity',
    'Pod Security',
  ]);
  const writes = readFileSync(cluster.auditLog, 'utf8')
    .split('\n')
    .filter((line) => line.includes('"userAgent":"kubectl-openstack"') && !/"verb":"(get|list)"/.test(line));
  expect(writes).not.toEqual([]);
  expect(writes.filter((line) => !line.includes('dryRun=All'))).toEqual([]);
});

it('reports all problems of a manifest at once', async () => {
  const endpoints = { public: { domains: ['example.org'], ingress: { className: 'nginx' } } };
  const file = writeManifest('OpenStackControlPlane', {
    availability: 'HA',
    ovnNetwork: {},
    mariadb: { storage: { storageClassName: 'fast' } },
    endpoints,
  });
  await expectPreflight(`-n cloud -f ${file}`, 2, [
    'failed StorageClass.*fast',
    'failed Capacity.*3 Pods',
    'failed Pod Security.*restricted',
    'failed IngressClass.*nginx',
  ]);
});

it('reports a Pod that the API server rejects', async () => {
  const file = writeManifest('Memcached', { priorityClassName: 'missing' });
  await expectPreflight(`-n cloud -f ${file}`, 2, ['failed Pod Security.*no PriorityClass']);
});

it('needs a PersistentVolume of sufficient size if the class has no provisioner', async () => {
  apply({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'local' },
    provisioner: 'kubernetes.io/no-provisioner',
  });
  const setVolumeSize = (storage: string): void => {
    const spec = {
      storageClassName: 'local',
      capacity: { storage },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: '/unused' },
    };
    apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'disk' }, spec });
    kubectl('wait pv/disk --for=jsonpath={.status.phase}=Available');
  };
  const args = `-n cloud -f ${writeManifest('MariaDB', { storage: { size: '5Gi', storageClassName: 'local' } })}`;
  setVolumeSize('4Gi');
  await expectPreflight(args, 2, ['failed StorageClass.*5.0 GiB']);
  setVolumeSize('5Gi');
  await expectPreflight(args, 0, []);
});

it('continues after the checks that the user may not run', async () => {
  const problems = [
    'failed Permissions',
    'unknown Namespace',
    'unknown Architecture',
    'unknown Capacity',
    'unknown Pod Security',
  ];
  await expectPreflight(
    `-f ${writeManifest('Memcached', {})}`,
    2,
    problems,
    createUserKubeconfig(cluster.name, 'guest'),
  );
});

it('exits with the field path of an invalid value', async () => {
  const run = spawnKubectlPlugin(cluster.kubeconfig, 'preflight', '-f', writeManifest('Memcached', { replicas: -1 }));
  expect(await run.exited).toMatchObject({ code: 3, stderr: expect.stringContaining('spec.replicas') });
});

it('reports that the reference cloud needs the Gateway API and its Gateway', async () => {
  const problems = ['failed APIs HTTPRoute', 'failed APIs BackendTLSPolicy', 'failed Gateway.*public'];
  const manifest = writeManifest('OpenStackControlPlane', readReferenceCloud().controlPlane.spec);
  await expectPreflight(`-n cloud -f ${manifest}`, 2, problems);
});

it('inspects only the labeled node with the settings of its group, and deletes the temporary namespace', async () => {
  // No kubelet manages this node. The test reports the status of the node and of its Pod.
  const labels = {
    'openstack.k8s.io/network': 'new.cloud-ovn',
    'example.com/role': 'gateway',
    'kubernetes.io/arch': 'amd64',
  };
  apply({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'edge', labels } });
  onTestFinished(() => void kubectl('delete node/edge'));
  const problems = [
    'warning Namespace.*enabled=true',
    'warning StorageClass.*reclaim policy is Delete',
    'warning Pod Security.*Namespace/new',
    'failed Tunnel interface.*eth2',
    'failed Uplinks.*eth1',
    'failed Conflicts.*6081',
  ];
  const reportFacts = async (): Promise<void> => {
    const findPod = (): string => {
      patchStatus('node/edge', { conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: new Date() }] });
      const pods = kubectl(
        'get pods -A -o',
        'jsonpath={range .items[*]}-n {.metadata.namespace} pod/{.metadata.name}{end}',
      );
      expect(pods).not.toBe('');
      return pods;
    };
    const pod = await vi.waitFor(findPod, { timeout: 300_000, interval: 2000 });
    expect(kubectl(`get ${pod} -o`, 'jsonpath={.spec.securityContext.seLinuxOptions.type}')).toBe('spc_t');
    const facts: NodeFacts = {
      hasKVM: false,
      modules: ['openvswitch', 'geneve'],
      ports: ['6081/udp'],
      sockets: [],
      readOnlyPaths: [],
      interfaces: [],
      migrationAddress: '',
      interfaceNames: [],
    };
    const state = { terminated: { exitCode: 0, message: JSON.stringify(facts) } };
    patchStatus(pod, { phase: 'Succeeded', containerStatuses: [{ name: 'inspect', state }] });
  };
  await Promise.all([reportFacts(), expectPreflight('-n new -f samples/controlplane-nodes.yaml --nodes', 2, problems)]);
  expect(kubectl('get namespaces --field-selector=status.phase=Active -o name')).not.toContain('preflight');
});

it('admits the node agents in a privileged namespace, and reports a node whose Pod returns no result', async () => {
  createNamespace('nodes', 'privileged');
  await expectPreflight('-n nodes -f samples/controlplane-nodes.yaml --nodes --timeout=1s', 1, [
    'warning StorageClass.*reclaim policy is Delete',
    'warning Nodes',
    'unknown Nodes',
  ]);
  await vi.waitFor(() => expect(kubectl('get pods -n nodes -o name')).toBe(''), { timeout: 60_000, interval: 500 });
});
