/** An operator upgrade of a cloud whose endpoints and LDAP domain use clear text without a request in the manifest. */
import { expect, it } from 'vitest';
import { Builtin, ofType } from '../../src/kube/object.ts';
import { isResourceNotReady, isSettled } from '../../src/machines/engine/status/dependencies.ts';
import { createIdentitySecret, testDirectory } from '../support/identity.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { loadSampleManifest } from './samples.ts';
import { listCreatedObjects, replaceOperator, withUpgradeTestCluster } from './steps.ts';
import { checkOutBaselineVersion, currentOperatorVersion } from './version.ts';

const baseline = checkOutBaselineVersion();
const namespace = 'cloud';
const { allowUnencrypted: _, ...directory } = testDirectory;

function buildManifest(spec: object = {}, choice: object = {}, domain: object = directory) {
  const service = { type: 'NodePort', ...choice };
  const ingress = { waitForAddress: false, waitForCertificate: false, ...choice };
  return loadSampleManifest(baseline, 'controlplane-minimal', {
    keystone: { ldap: [domain] },
    endpoints: { public: { domains: ['example.org'], service, ingress } },
    ...spec,
  });
}

it('keeps clear text after an operator upgrade, and requires action until the manifest chooses', () =>
  withUpgradeTestCluster(async (cluster) => {
    const find = (kind: string, name: string) =>
      cluster.contents(namespace).find((each) => each.kind === kind && each.metadata.name === name);
    const controlPlane = () => find('OpenStackControlPlane', 'cloud')!;
    const servicePort = () => ofType(Builtin.Service, find('Service', 'cloud-keystone-public'))?.spec?.ports?.[0];
    const ingressPort = () =>
      ofType(Builtin.Ingress, find('Ingress', 'cloud-keystone'))?.spec?.rules?.[0]?.http?.paths[0]?.backend.service
        ?.port?.number;
    const isActionRequired = () =>
      isSettled(controlPlane()) &&
      conditionOf(controlPlane(), 'PublicEndpointsReady')?.reason === 'PasswordsUnencrypted';
    await cluster.installCrds(baseline);
    const old = cluster.startOperator(baseline);
    await cluster.createNamespace(namespace);
    await createIdentitySecret(cluster.admin, namespace);
    await cluster.apply(namespace, buildManifest());
    await cluster.waitForSettled(old);
    const [{ eventCount }, port, keystoneSpec] = [cluster, servicePort(), find('Keystone', 'cloud-keystone')?.['spec']];

    const next = await replaceOperator(cluster, old, currentOperatorVersion, { staysUnready: true });
    await cluster.waitFor(
      'action is required',
      () => isActionRequired() && cluster.reasonOf('Keystone', namespace, 'cloud-keystone') === 'PasswordsUnencrypted',
    );
    expect(conditionOf(controlPlane(), 'Stalled')?.status).toBe('True');
    expect(conditionOf(controlPlane(), 'Available')?.status).toBe('True');
    expect(find('Keystone', 'cloud-keystone')?.['spec']).toEqual(keystoneSpec);
    expect([servicePort(), ingressPort()]).toEqual([port, 5000]);
    expect(listCreatedObjects('Job', cluster.eventsSince(eventCount))).toEqual([]);

    // Repairs and edits continue, and a new API uses the protocol of the others.
    await cluster.admin.delete(Builtin.Ingress, { namespace, name: 'cloud-keystone' });
    const edit = { barbican: {}, logFormat: 'JSON' };
    await cluster.apply(namespace, buildManifest(edit));
    await cluster.waitFor(
      'the edit is applied',
      () => isActionRequired() && isSettled(find('Barbican', 'cloud-barbican')),
    );
    expect(find('Nova', 'cloud-nova')?.['spec']).toMatchObject({ logFormat: 'JSON' });
    expect(find('Service', 'cloud-barbican-public')?.['spec']).toMatchObject({ ports: [{ targetPort: 9311 }] });
    expect([servicePort(), ingressPort()]).toEqual([port, 5000]);

    await cluster.apply(namespace, buildManifest(edit, { backendTLS: true }, testDirectory));
    await cluster.waitFor('the cloud is Ready', () => !isResourceNotReady(controlPlane()));
    expect([servicePort(), ingressPort()]).toEqual([{ ...port, name: 'api-tls', targetPort: 13_000 }, 13_000]);
    expect(find('Keystone', 'cloud-keystone')?.['spec']).toMatchObject({
      tls: { mode: 'Required', hosts: ['keystone.example.org'] },
    });
    expect(next.errors).toEqual([]);
  }));
