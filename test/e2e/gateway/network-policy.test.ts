import { execFileSync } from 'node:child_process';
import { beforeAll, expect, it } from 'vitest';
import { resolveIngressRules } from '../../../src/machines/engine/kind.ts';
import { kinds } from '../../../src/machines/index.ts';
import { waitForCondition, ensureOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import { runOpenStackScript } from '../support/openstack.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneRef,
  controlPlaneName,
} from '../support/minimal-control-plane.ts';

/** A port of a control plane Service. `kind` is the kind of custom resource that owns the Service's Pods. */
interface ServicePort {
  readonly address: string;
  readonly kind: string;
  readonly port: number;
}

/** One client workload for each kind of custom resource. The test opens connections from that workload's Pod. */
const clientWorkloads = {
  MariaDB: 'statefulset/cloud-mariadb',
  RabbitMQ: 'statefulset/cloud-rabbitmq',
  Memcached: 'deployment/cloud-memcached',
  Keystone: 'deployment/cloud-keystone-api',
  Glance: 'deployment/cloud-glance-api',
  Placement: 'deployment/cloud-placement-api',
  Neutron: 'deployment/cloud-neutron-server',
  Nova: 'deployment/cloud-nova-conductor',
  OVNNetwork: 'statefulset/cloud-ovn-sb-db',
};
const nodeCIDRs = ['10.88.0.1/32'];
// The noVNC proxy runs only if consoles are exposed. No client uses the Ingresses, so they need no controller.
const ingress = { waitForAddress: false, waitForCertificate: false };
const endpoints = { public: { domains: ['cloud.test'], consoles: true, ingress } };
const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, endpoints };
let servicePorts: readonly ServicePort[];

/** Returns a script that connects to all ports concurrently and prints the addresses that are reachable. */
const portScanScript = (): string =>
  `${servicePorts.map(({ address }) => `(timeout 3 bash -c 'exec 3<>/dev/tcp/${address.replace(':', '/')}' 2>/dev/null && echo ${address} || true) &`).join('\n')}\nwait`;
const sortedLines = (output: string): string[] => output.split('\n').filter(Boolean).toSorted();

async function scanFromUnrelatedPod(): Promise<string[]> {
  const { text } = await runOpenStackScript(controlPlaneNamespace, portScanScript(), {
    keystone: `${controlPlaneName}-keystone`,
  });
  return sortedLines(text);
}

function isAllowed(kind: string | undefined, servicePort: ServicePort): boolean {
  const target = kinds.find(({ declaration }) => declaration.kind === servicePort.kind);
  if (target === undefined) throw new Error(`unknown kind ${servicePort.kind}`);
  const { publicPorts = [], dependents = [], otherKinds = {}, dependentKinds } = resolveIngressRules(target, kinds);
  if (kind === servicePort.kind || publicPorts.includes(servicePort.port)) return true;
  return (
    kind !== undefined &&
    ((dependentKinds.includes(kind) && dependents.includes(servicePort.port)) ||
      otherKinds[kind]?.includes(servicePort.port) === true)
  );
}

const expectedAddresses = (kind?: string): string[] =>
  servicePorts
    .filter((servicePort) => isAllowed(kind, servicePort))
    .map(({ address }) => address)
    .toSorted();

beforeAll(async () => {
  await ensureOperator();
  await createRestrictedNamespace(controlPlaneNamespace);
  await applyControlPlane(spec);
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 420);
  servicePorts = (await listObjects(controlPlaneNamespace, 'services')).flatMap(({ metadata, ...rest }) => {
    const { ports } = rest['spec'] as { ports: { name: string; port: number }[] };
    const kind = kinds.find(
      ({ declaration }) => declaration.kind.toLowerCase() === metadata.labels?.['app.kubernetes.io/name'],
    );
    // Skip the placeholder port `none`, which is declared by Services that exist only for DNS.
    const realPorts = ports.filter((port) => port.name !== 'none');
    return realPorts.map(({ port }) => ({
      address: `${metadata.name}:${port}`,
      kind: kind?.declaration.kind ?? '',
      port,
    }));
  });
  execFileSync('bash', ['cluster/policies.sh'], { stdio: 'inherit' });
});

it('allows all connections when networkPolicy is not set', async () => {
  expect(await scanFromUnrelatedPod()).toEqual(servicePorts.map(({ address }) => address).toSorted());
});

it('allows unrelated Pods to reach only the APIs, and each service to reach its dependencies', async () => {
  await applyControlPlane({ ...spec, networkPolicy: { nodeCIDRs } });
  await waitFor(
    'the NetworkPolicies to take effect',
    120,
    async () => (await scanFromUnrelatedPod()).length === expectedAddresses().length,
  );
  expect(await scanFromUnrelatedPod()).toEqual(expectedAddresses());
  const rows: string[] = [];
  for (const [kind, workload] of Object.entries(clientWorkloads)) {
    const reachable = sortedLines(
      await kubectl(['exec', '-n', controlPlaneNamespace, workload, '--', 'bash', '-c', portScanScript()]),
    );
    expect(reachable, `from ${kind}`).toEqual(expectedAddresses(kind));
    rows.push(`${kind}: ${reachable.length} of ${servicePorts.length} ports`);
  }
  console.log(rows.join('\n'));
});

it('restarts Pods and serves requests with the NetworkPolicies in place', async () => {
  await kubectl([
    'rollout',
    'restart',
    '-n',
    controlPlaneNamespace,
    ...['keystone-api', 'nova-conductor', 'neutron-server'].map(
      (component) => `deployment/${controlPlaneName}-${component}`,
    ),
  ]);
  for (const component of ['keystone-api', 'nova-conductor', 'neutron-server'])
    await kubectl([
      'rollout',
      'status',
      '-n',
      controlPlaneNamespace,
      `deployment/${controlPlaneName}-${component}`,
      '--timeout=600s',
    ]);
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 180);
  const { ok, text } = await runOpenStackScript(
    controlPlaneNamespace,
    'openstack server list && openstack network agent list && openstack compute service list',
    {
      keystone: `${controlPlaneName}-keystone`,
    },
  );
  expect(ok, text).toBe(true);
});
