/**
 * A cloud on one node with QEMU, Ceph, Cinder and a Gateway. The tests of the optional services share it, and each adds
 * its own section to the spec. It has the image `guest`, the flavor `tiny` and the network `private`.
 */
import { cloudName, controlPlane, createGuestImageAndFlavor, createNetwork, namespace } from '../guest/cloud.ts';
import { runClusterScript } from '../support/node.ts';
import { startCeph } from '../support/ceph.ts';
import { allowPrivilegedPods, installOperator, waitForCondition } from '../support/cluster.ts';
import { applyObject, getObject, kubectl } from '../support/kubectl.ts';
import { ENABLED_LABEL } from '../../../src/machines/openstack/operator.ts';

/** The public endpoints are subdomains of this domain, such as `keystone.example.org`. */
export const publicDomain = 'example.org';

/** Deploys the cloud, unless it exists. */
export async function ensureServicesCloud(spec: object = {}): Promise<void> {
  if ((await getObject(namespace, 'namespace', namespace)) !== undefined) return;
  await applyServicesCloud(spec);
  await waitForCondition(namespace, controlPlane, 'Ready', 540);
  await createGuestImageAndFlavor();
  await createNetwork({ name: 'private' }, { cidr: '10.1.0.0/24' });
}

/** Applies a JSON merge patch to the spec of the control plane. */
export function patchCloud(spec: object): Promise<string> {
  return kubectl(['patch', '-n', namespace, controlPlane, '--type=merge', '-p', JSON.stringify({ spec })]);
}

/** Installs the operator and applies the control plane. The fields of `spec` replace the default ones. */
export async function applyServicesCloud(spec: object): Promise<void> {
  runClusterScript('images/build.sh', '--guest');
  runClusterScript('images/load.sh');
  runClusterScript('gateway.sh', publicDomain);
  const labels = { [ENABLED_LABEL]: 'true', 'pod-security.kubernetes.io/enforce': 'privileged' };
  await applyObject({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels } });
  const roles = [`network=${namespace}.${cloudName}-ovn`, `compute=${namespace}.${cloudName}-nova`];
  await kubectl(['label', 'node', '--all', '--overwrite', ...roles.map((role) => `openstack.k8s.io/${role}`)]);
  // A cluster that already has the CRDs has an operator, which may be a process on the host.
  if ((await getObject(namespace, 'crd', 'novas.openstack.k8s.io')) === undefined) {
    await installOperator();
    await allowPrivilegedPods(namespace);
  }
  const gateway = { name: 'public', namespace: 'gateways' };
  await applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata: { name: cloudName, namespace },
    spec: {
      ovnNetwork: {},
      nova: { virtType: 'qemu' },
      ceph: (await startCeph(namespace)).spec,
      cinder: {},
      endpoints: { public: { domains: [publicDomain], gateway, consoles: true } },
      ...spec,
    },
  });
}
