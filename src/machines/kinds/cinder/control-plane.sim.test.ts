import { expect, it } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../test/support/ceph.ts';
import { startControlPlaneFixture } from '../../../../test/support/optional-service.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';

const minimal = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const withCinder = (cinder: object) => ({ ...minimal, ceph: testCeph, cinder });

async function startFixture() {
  const fixture = await startControlPlaneFixture();
  await createCephKeySecrets(fixture.cluster.admin, namespace);
  const deployment = (suffix: string) => fixture.cluster.get(Builtin.Deployment, `cloud-${suffix}`);
  /** Returns the arguments that follow the configuration file in the command of a Job. */
  const jobArguments = (id: string) =>
    fixture.cluster.get(Builtin.Job, `cloud-cinder-${id}`)?.spec?.template.spec?.containers[0]?.command?.slice(5);
  return { ...fixture, deployment, jobArguments };
}

it('gets HA, TLS, a network policy, least privilege, an upgrade and a public endpoint from the control plane', async () => {
  const { cluster, component, deploy, deployment, readSecretKey } = await startFixture();
  const features = { availability: 'HA', tls: { enabled: true }, networkPolicy: {}, leastPrivilege: true };
  const spec = { ...withCinder({ backup: {} }), glance: { rbd: {} }, ...features };
  await deploy({ ...spec, release: '2025.1' });

  const replicas = ['glance-api', 'cinder-api', 'cinder-scheduler', 'cinder-volume', 'cinder-backup'].map(
    (suffix) => deployment(suffix)?.status?.readyReplicas,
  );
  expect(replicas).toEqual([2, 2, 2, 1, 1]);
  expect(deployment('cinder-volume')?.spec?.strategy?.type).toBe('Recreate');
  const url = 'https://cloud-cinder-api.default.svc:13776/v3';
  expect(component('Cinder')?.status).toMatchObject({ apiEndpoint: url });
  expect(readSecretKey('cloud-nova-config', 'nova.conf')).toContain(`endpoint_template = ${url}\n`);
  expect(readSecretKey('cloud-cinder-config', 'cinder.conf')).not.toContain('auth_type = password');
  expect(JSON.stringify(cluster.get(Builtin.NetworkPolicy, 'cloud-rabbitmq')?.spec)).toContain('"cinder"');

  const endpoints = { public: { domains: ['example.org'], service: { type: 'NodePort' } } };
  await deploy({ ...spec, release: '2026.1', endpoints });
  for (const name of ['api', 'scheduler', 'volume', 'backup'])
    expect(JSON.stringify(deployment(`cinder-${name}`)?.spec)).toContain(`/cinder-${name}:2026.1-`);
  expect(JSON.parse(readSecretKey('cloud-cinder-config', 'catalog.json'))).toMatchObject({
    public: expect.stringMatching(/\/\/cinder\.example\.org:\d+\/v3$/),
  });
});

it('can be added to a running control plane and removed again', async () => {
  const { component, deploy, readSecretKey, waitFor } = await startFixture();
  await deploy(minimal);
  await deploy(withCinder({}));
  expect(component('Nova')?.spec).toMatchObject({ cinderRef: 'cloud-cinder' });
  expect(readSecretKey('cloud-nova-config', 'nova-compute.conf')).toContain('cloud-cinder-api.default.svc:8776/v3');
  await deploy(minimal);
  await waitFor(() => component('Cinder') === undefined);
  expect(readSecretKey('cloud-nova-config', 'nova-compute.conf')).toContain('cinder-is-not-deployed');
});

it('upgrades without the backup service, and gives each Pod only the keyrings that it needs', async () => {
  const { deploy, deployment } = await startFixture();
  await deploy({ ...withCinder({}), release: '2025.2' });
  await deploy({ ...withCinder({}), release: '2026.1' });
  await deploy({ ...withCinder({ backup: {} }), release: '2026.1' });
  const users = (name: string) =>
    JSON.stringify(deployment(`cinder-${name}`)?.spec).match(/(?<=ceph\.client\.)[-a-z]+/g) ?? [];
  expect(['api', 'scheduler', 'volume', 'backup'].map(users)).toEqual([
    [],
    [],
    ['cinder'],
    ['cinder', 'cinder-backup'],
  ]);
});

it('creates a volume type for each backend, and deletes the records of removed services after a confirmation', async () => {
  const { cluster, component, controlPlane, deploy, deployment, jobArguments, waitFor } = await startFixture();
  const [hdd, ssd] = ['hdd', 'ssd'].map((name) => ({ name, pool: name }));
  await deploy(withCinder({ backends: [hdd, ssd], backup: {} }));
  expect(jobArguments('volume-types')).toEqual(['hdd', 'ssd']);

  await cluster.apply('OpenStackControlPlane', 'cloud', withCinder({ backends: [hdd] }));
  await waitFor(() => conditionOf(component('Cinder'), 'Ready')?.reason === 'StorageChangeUnconfirmed');
  await waitFor(
    () => conditionOf(controlPlane(), 'Ready')?.message.includes(`ssd=rbd://${testCeph.fsid}/ssd`) === true,
  );
  expect(jobArguments('db-clean-up')).toContain('cinder-volume/cinder@rbd-ssd');

  const annotations = { [Annotation.acceptStorageChange]: String(component('Cinder')?.metadata.generation) };
  await cluster.admin.mergePatch(
    cluster.typeOf('Cinder'),
    { namespace, name: 'cloud-cinder' },
    { metadata: { annotations } },
  );
  await waitFor(() => isReady(controlPlane()));
  expect(deployment('cinder-backup')).toBeUndefined();
  expect(jobArguments('db-clean-up')).toEqual(['cinder-scheduler/cinder', 'cinder-volume/cinder@rbd-hdd']);
});
