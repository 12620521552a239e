// @module-tag data-safety
import { expect, it, onTestFinished } from 'vitest';
import { confirmRestore, createBackupObjects, backupSpec } from '../../../../../test/support/backup-cloud.ts';
import { createCephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import { pinToNode, startComputeCluster } from '../../../../../test/support/compute-cluster.ts';
import { isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { type PodBehavior, passWith } from '../../../../tools/sandbox/nodes/behavior.ts';
import { Annotation } from '../../operator.ts';

async function startCloud(virtType: string) {
  const cloud = await startComputeCluster({ nova: { ...pinToNode('control'), virtType } }, []);
  onTestFinished(cloud.stop);
  await createCephKeySecrets(cloud.admin, namespace);
  await createBackupObjects(cloud.admin);
  await cloud.change({ ceph: testCeph, cinder: {} });
  await cloud.waitFor(() => isReady(cloud.cr('Cinder', 'c-cinder')) && isReady(cloud.controlPlane()));
  const getJob = () => cloud.get(Builtin.Job, 'c-cinder-audit');
  const request = (kind: string, value: string) =>
    cloud.patch(kind, `c-${kind.toLowerCase()}`, { metadata: { annotations: { [Annotation.audit]: value } } });
  const readNovaVolumes = () => {
    const variable = getJob()?.spec?.template.spec?.containers[0]?.env?.find(({ name }) => name === 'AUDIT');
    return (JSON.parse(variable?.value ?? '') as { novaVolumes: string }).novaVolumes;
  };
  return {
    ...cloud,
    getJob,
    request,
    readNovaVolumes,
    overrideNova: (behavior: PodBehavior) =>
      cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-nova-audit'), behavior),
    /** Requests both audits, and returns what Cinder's audit learns from Nova's. */
    audit: async (value: string) => {
      await request('Nova', value);
      await request('Cinder', value);
      const getInputs = () => cloud.cr('Cinder', 'c-cinder')?.status?.machine?.checkpoint?.jobs?.['audit'];
      await cloud.waitFor(() => JSON.stringify(getInputs() ?? '').includes(value));
      return readNovaVolumes();
    },
  };
}

it('audits the volumes with the result of the audit of Nova for the same restore or request', async () => {
  const cloud = await startCloud('qemu');
  expect(await cloud.audit('before')).toBe('');
  await cloud.apply('OpenStackBackup', 'b', backupSpec);
  await cloud.waitFor(() => isReady(cloud.cr('OpenStackBackup', 'b')));

  const repair = cloud.overrideNova(
    passWith({
      differences: [{ difference: 'moved', type: 'volume', count: 2, dangerous: true }],
      volumes: ['0123abcd', '4567cdef'],
    }),
  );
  await cloud.apply('OpenStackRestore', 'r', { controlPlaneRef: 'c', backupRef: 'b', privateKeySecretName: 'keys' });
  await confirmRestore(cloud.admin, cloud.typeOf('OpenStackRestore'), { namespace, name: 'r' });
  await cloud.waitFor(() => isReady(cloud.cr('OpenStackRestore', 'r')));
  expect(cloud.readNovaVolumes()).toBe('0123abcd,4567cdef');

  repair();
  const uid = cloud.getJob()?.metadata.uid;
  await cloud.request('Nova', 'alone');
  await cloud.clock.advance(120_000);
  expect(cloud.getJob()?.metadata.uid).toBe(uid);

  const stopFailing = cloud.overrideNova({ exitCode: 1 });
  expect(await cloud.audit('failing')).toBe('unknown');
  stopFailing();
  expect(await cloud.audit('repaired')).toBe('');
});

it('does not wait for a Nova with the fake driver', async () => {
  const cloud = await startCloud('fake');
  expect(await cloud.audit('first')).toBe('');
});
