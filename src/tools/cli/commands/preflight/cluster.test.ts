import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { KubeClient } from '../../../../kube/client.ts';
import { ApiError } from '../../../../kube/errors.ts';
import type { KubeObject, ObjectRef, ResourceType } from '../../../../kube/object.ts';
import type { CliEnvironment } from '../../environment.ts';
import { checkObjects } from './cluster.ts';
import { checkVersion } from './installation.ts';
import { formatCheckResults, warning } from './result.ts';
import { defaultClassPlaceholder } from './storage.ts';

const build = (kind: string, name: string, fields: object, metadata: object = {}): KubeObject => ({
  apiVersion: 'v1',
  kind,
  metadata: { name, namespace: 'cloud', ...metadata },
  ...fields,
});

/** Returns the statuses of one check in a cluster that contains the `live` objects. */
async function runCheck(name: string, desired: KubeObject[], live: KubeObject[]): Promise<string> {
  const client = {
    list: (type: ResourceType) => Promise.resolve({ items: live.filter(({ kind }) => kind === type.kind) }),
    get: (type: ResourceType, ref: ObjectRef) => {
      const object = live.find(({ kind, metadata }) => kind === type.kind && metadata.name === ref.name);
      return object ? Promise.resolve(object) : Promise.reject(new ApiError('NotFound', ref.name));
    },
  } as KubeClient;
  const results = await checkObjects(client, 'cloud', desired);
  return results.flatMap(({ check, status }) => (check === name ? status : [])).join();
}

const requesting = (cpu: string) => ({ containers: [{ resources: { requests: { cpu } } }] });
const node = (name: string, spec = {}) =>
  build(
    'Node',
    name,
    { spec, status: { allocatable: { cpu: '2', pods: '10' }, conditions: [{ type: 'Ready', status: 'True' }] } },
    { labels: { name } },
  );
const pod = (app: string, phase: string) =>
  build('Pod', app, { spec: { nodeName: 'a', ...requesting('1m') }, status: { phase } }, { labels: { app } });

it.each([
  ['an exact fit', [node('a')], 'passed'],
  ['another Pod', [node('a'), pod('other', 'Running')], 'failed'],
  ['room only on a node that is not selected', [node('a'), node('b'), pod('other', 'Running')], 'failed'],
  ['a finished Pod', [node('a'), pod('other', 'Succeeded')], 'passed'],
  ['a Pod of the same workload', [node('a'), pod('api', 'Running')], 'passed'],
  ['a cordoned node', [node('a', { unschedulable: true })], 'failed'],
])('checks the capacity with %s', async (_, live, status) => {
  const template = { spec: { nodeSelector: { name: 'a' }, ...requesting('1') } };
  const api = build('Deployment', 'api', {
    spec: { replicas: 2, selector: { matchLabels: { app: 'api' } }, template },
  });
  expect(await runCheck('Capacity', [api], live)).toBe(status);
});

const hostWith = (osImage: string, role: string) =>
  build('Node', role, { status: { nodeInfo: { osImage } } }, { labels: { role } });
const [ubuntu, rocky] = ['Ubuntu 24.04.3 LTS', 'Rocky Linux 10.0 (Red Quartz)'];

it.each([
  ['kolla/nova-libvirt:2026.1-rocky-10', [hostWith(ubuntu, 'compute')], 'warning'],
  ['kolla/nova-libvirt:2026.1-rocky-10@sha256:0a', [hostWith(ubuntu, 'unlabeled')], 'warning'],
  ['kolla/nova-libvirt:2026.1-rocky-10', [hostWith(rocky, 'compute'), hostWith(ubuntu, 'control')], 'passed'],
  ['mirror:5000/rocky/nova-libvirt:2026.1-ubuntu-noble', [hostWith(ubuntu, 'compute')], ''],
])('compares the node agent %s with the operating system of its nodes (%#)', async (image, nodes, status) => {
  const spec = { nodeSelector: { role: 'compute' }, containers: [{ image, securityContext: { privileged: true } }] };
  const agent = { ...build('DaemonSet', 'libvirt', { spec: { template: { spec } } }), apiVersion: 'apps/v1' };
  expect(await runCheck('Distribution', [agent], nodes)).toBe(status);
});

const selecting = (operator: string) => ({
  allowedRoutes: {
    namespaces: {
      from: 'Selector',
      selector: { matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator, values: ['cloud'] }] },
    },
  },
});

it.each([
  [{}, 'True', 'passed'],
  [{}, 'Unknown', 'failed'],
  [{ name: 'other' }, 'True', 'failed'],
  [{ protocol: 'TCP' }, 'True', 'failed'],
  [{ hostname: '*.example.org' }, 'True', 'passed'],
  [{ hostname: '*.example.com' }, 'True', 'failed'],
  [{ allowedRoutes: {} }, 'True', 'failed'],
  [selecting('In'), 'True', 'passed'],
  [selecting('NotIn'), 'True', 'failed'],
])('reports a Gateway with the listener %j and Programmed=%s as %s', async (listener, status, expected) => {
  const parentRefs = [{ name: 'public', namespace: 'gateways', sectionName: 'web' }];
  const route = build('HTTPRoute', 'nova', { spec: { parentRefs, hostnames: ['nova.cloud.example.org'] } });
  const listeners = [{ name: 'web', protocol: 'HTTPS', allowedRoutes: { namespaces: { from: 'All' } }, ...listener }];
  const gateway = build('Gateway', 'public', {
    spec: { listeners },
    status: { conditions: [{ type: 'Programmed', status }] },
  });
  expect(await runCheck('Gateway', [route], [gateway])).toBe(expected);
});

it('needs a default StorageClass only for a claim that is not bound', async () => {
  const claim = build('PersistentVolumeClaim', 'data', {
    spec: { storageClassName: defaultClassPlaceholder.metadata.name },
  });
  expect(await runCheck('StorageClass', [claim], [build('StorageClass', 'standard', { provisioner: 'csi' })])).toBe(
    'failed',
  );
  expect(await runCheck('StorageClass', [claim], [{ ...claim, status: { phase: 'Bound' } }])).toBe('passed');
});

it.each([
  ['true', 'passed'],
  ['false', 'warning'],
])('reports an IngressClass with is-default-class=%s as %s', async (value, status) => {
  const annotations = { 'ingressclass.kubernetes.io/is-default-class': value };
  expect(
    await runCheck(
      'IngressClass',
      [build('Ingress', 'nova', {})],
      [build('IngressClass', 'nginx', {}, { annotations })],
    ),
  ).toBe(status);
});

it.each([
  [0, 'passed'],
  [-1, 'failed'],
])("reports the chart's oldest Kubernetes version with the offset %i as %s", async (offset, status) => {
  const [, minor] = /kubeVersion: '>=1\.(\d+)/.exec(readFileSync('charts/openstack-operator/Chart.yaml', 'utf8'))!;
  const output = JSON.stringify({ gitVersion: `v1.${Number(minor) + offset}.2-eks-1` });
  const cli = { captureKubectl: (_) => Promise.resolve(output) } as CliEnvironment;
  expect(await checkVersion({ cli, kubectlFlags: [] })).toMatchObject([{ status }]);
});

it('prints the same result of several nodes once, with its remedy', () => {
  const result = { check: 'MTU', ...warning('Too low.', 'Raise it.') };
  expect(
    formatCheckResults([
      { ...result, node: 'a' },
      { ...result, node: 'b' },
    ]),
  ).toBe('! MTU   a, b: Too low.\n        Remedy: Raise it.\n');
});

it.each([
  { reclaimPolicy: 'Delete', virtType: 'kvm', status: 'warning' },
  { reclaimPolicy: 'Retain', virtType: 'kvm', status: 'passed' },
  { reclaimPolicy: 'Delete', virtType: 'fake', status: 'passed' },
])(
  'reports $status for the reclaim policy $reclaimPolicy with $virtType',
  async ({ reclaimPolicy, virtType, status }) => {
    const annotations = { 'openstack.k8s.io/owner': 'MariaDB/cloud-mariadb' };
    const claim = build('PersistentVolumeClaim', 'data', { spec: { storageClassName: 'standard' } }, { annotations });
    const storageClass = build('StorageClass', 'standard', { provisioner: 'csi', reclaimPolicy });
    expect(await runCheck('StorageClass', [claim, build('Nova', 'nova', { spec: { virtType } })], [storageClass])).toBe(
      status,
    );
  },
);
