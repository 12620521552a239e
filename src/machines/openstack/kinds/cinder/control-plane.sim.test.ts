// @module-tag data-safety
import { expect, it } from 'vitest';
import { launchedCommand } from '../../../../../test/support/launched-command.ts';
import { createCephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import { startControlPlaneFixture } from '../../../../../test/support/optional-service.ts';
import { conditionOf, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { Annotation } from '../../operator.ts';

const minimal = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const withCinder = (cinder: object) => ({ ...minimal, ceph: testCeph, cinder });

async function startFixture() {
  const fixture = await startControlPlaneFixture();
  await createCephKeySecrets(fixture.cluster.admin, namespace);
  const deployment = (suffix: string) => fixture.cluster.get(Builtin.Deployment, `cloud-${suffix}`);
  /** Returns the arguments that follow the configuration file in the command of a Job. */
  const jobArguments = (id: string) =>
    fixture.cluster
      .get(Builtin.Job, `cloud-cinder-${id}`)
      ?.spec?.template.spec?.containers.map(launchedCommand)[0]
      ?.slice(5);
  return { ...fixture, deployment, jobArguments };
}

it('can be added to a running control plane and removed again', async () => {
  const { cluster, component, deploy, waitFor } = await startFixture();
  await deploy(minimal);
  await deploy(withCinder({}));
  expect(component('Nova')?.spec).toMatchObject({ cinderRef: 'cloud-cinder' });
  expect(cluster.readSecret('cloud-nova-config', 'nova-compute.conf')).toContain(
    'cloud-cinder-api.default.svc:13776/v3',
  );
  await deploy(minimal);
  await waitFor(() => component('Cinder') === undefined);
  expect(cluster.readSecret('cloud-nova-config', 'nova-compute.conf')).toContain('cinder-is-not-deployed');
});

it('upgrades without the backup service, and gives each Pod only the keyrings that it needs', async () => {
  const { deploy, deployment } = await startFixture();
  await deploy({ ...withCinder({}), release: '2025.2' });
  await deploy({ ...withCinder({}), release: '2026.1' });
  await deploy({ ...withCinder({ backup: {} }), release: '2026.1' });
  const users = (name: string) =>
    JSON.stringify(deployment(`cinder-${name}`)?.spec).match(/(?<=ceph\.client\.)[-a-z]+/g) ?? [];
  expect(['api', 'scheduler', 'volume-rbd-ceph', 'backup'].map(users)).toEqual([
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
