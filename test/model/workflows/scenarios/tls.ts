import { Builtin } from '../../../../src/kube/object.ts';
import { getPath } from '../../../simulation/invariant-context.ts';
import { createTestCa } from '../../../support/certificates.ts';
import { namespace } from '../../../support/test-cluster.ts';
import type { ScenarioAction, ScenarioCluster, WorkflowScenario } from '../scenario.ts';
import { withNodes } from './node-rollout.ts';
import { rotate, whilePaused } from './rotation.ts';

const kind = 'OpenStackControlPlane';
const withTls = { [kind]: { tls: { enabled: true } } };
const withoutTls = { [kind]: { tls: { enabled: false } } };
const setTls =
  (tls: object): ScenarioAction =>
  (cluster) =>
    cluster.patch(kind, { spec: { tls } });
const [enable, disable] = [setTls({ enabled: true }), setTls({ enabled: false })];

/** Enables TLS, or disables it if the scenario overlaps with a workflow that needs TLS from the start. */
const toggle: ScenarioAction = (cluster) =>
  (getPath(cluster.cr(kind), 'spec', 'tls', 'enabled') === true ? disable : enable)(cluster);

export async function switchToUserCA(cluster: ScenarioCluster): Promise<void> {
  const { certificate, key } = await createTestCa();
  const data = { 'tls.crt': btoa(certificate), 'tls.key': btoa(key) };
  const metadata = { namespace, name: `user-ca-${cluster.now()}` };
  await cluster.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
  await setTls({ enabled: true, caSecretName: metadata.name })(cluster);
}

/** Returns the scenario for a dedicated CA. `target` is the name of the CA in the `rotate` annotation. */
function dedicatedCAScenario(
  owner: string,
  workflow: string,
  target: string,
  specs: NonNullable<WorkflowScenario['specs']> = {},
): WorkflowScenario {
  return {
    kind: owner,
    workflow,
    title: `rotation of ${target}`,
    specs,
    start: rotate(owner, target),
    actions: {
      'the CA is damaged': whilePaused(owner, (cluster) => {
        const ref = { namespace, name: `${cluster.cr(owner).metadata.name}-${target}` };
        return cluster.admin.mergePatch(Builtin.Secret, ref, { data: { 'tls.crt': btoa('damaged') } });
      }),
      'rotate the certificate': rotate(owner, target.replace(/-ca$/, '')),
    },
  };
}

export const tlsScenarios: readonly WorkflowScenario[] = [
  {
    kind,
    workflow: 'TLSMigration',
    title: 'enabling TLS',
    specs: withoutTls,
    start: toggle,
    actions: { disable },
    statusOnlyMutants: { 'Idle → Pending without its guard': 'Each API keeps its TLS mode in both states.' },
  },
  { kind, workflow: 'TLSMigration', title: 'disabling TLS', specs: withTls, start: disable, actions: { enable } },
  {
    kind,
    workflow: 'TLSMigration',
    title: 'enabling TLS while a service is not Ready',
    specs: withoutTls,
    start: (cluster) => {
      cluster.failPods(/-glance-api-/, 'pod-not-ready');
      cluster.later(enable, 60_000);
    },
    actions: { disable },
  },
  {
    kind,
    workflow: 'TLSMigration',
    title: 'disabling TLS while a service is not Ready',
    specs: withTls,
    start: (cluster) => {
      cluster.failPods(/-glance-api-/, 'pod-not-ready');
      cluster.later(disable, 60_000);
    },
  },
  {
    kind,
    workflow: 'TLSMigration',
    title: 'enabling TLS with a CA that does not exist',
    specs: withoutTls,
    start: (cluster) => {
      cluster.later(disable);
      return setTls({ enabled: true, caSecretName: 'missing' })(cluster);
    },
  },
  {
    kind,
    workflow: 'CARollover',
    title: 'switch to a user-provided CA',
    specs: withTls,
    start: switchToUserCA,
    actions: { revert: setTls({ caSecretName: null }), 'switch again': switchToUserCA },
  },
  dedicatedCAScenario('MariaDB', 'CARollover', 'tls-ca', { Keystone: {} }),
  dedicatedCAScenario('MariaDB', 'ClusterCARollover', 'transport-ca', {
    MariaDB: { galeraEnabled: true, replicas: 3 },
  }),
  dedicatedCAScenario('RabbitMQ', 'CARollover', 'tls-ca'),
  { ...dedicatedCAScenario('RabbitMQ', 'CARollover', 'tls-ca', { Neutron: {} }), title: 'rotation with a client' },
  dedicatedCAScenario('RabbitMQ', 'ClusterCARollover', 'transport-ca', {
    RabbitMQ: { clusterEnabled: true, replicas: 3 },
  }),
  dedicatedCAScenario('Memcached', 'CARollover', 'tls-ca'),
  dedicatedCAScenario('Memcached', 'IdentityCARollover', 'identity-tls-ca', { Keystone: {} }),
  dedicatedCAScenario('OVNNetwork', 'CARollover', 'transport-ca'),
  // Only node agents use the chassis certificate.
  { ...dedicatedCAScenario('OVNNetwork', 'ChassisCARollover', 'chassis-ca'), ...withNodes('OVNNetwork') },
  dedicatedCAScenario('Nova', 'ConsoleCARollover', 'transport-ca', {
    Nova: { virtType: 'kvm', consoleEndpoint: 'https://console.example.org' },
  }),
  dedicatedCAScenario('Nova', 'LibvirtCARollover', 'libvirt-tls-ca', { Nova: { virtType: 'kvm' } }),
  dedicatedCAScenario('Nova', 'QEMUCARollover', 'qemu-tls-ca', { Nova: { virtType: 'kvm' } }),
];
