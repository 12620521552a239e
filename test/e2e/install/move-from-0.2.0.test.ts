/** Follows "Move from version 0.2.0" in docs/installation/upgrade-operator.md, with the reference cloud of that version. */
import { execFileSync } from 'node:child_process';
import { afterAll, expect, it } from 'vitest';
import { checkOutIncompatibleVersion } from '../../operator-upgrade/version.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { createImage, createWorkload } from '../smoke/workloads.ts';
import { waitForStableReady } from '../support/disruption.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { kubectl, readClusterInfo } from '../support/kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { buildOperatorImage } from '../support/node.ts';
import { deployReferenceCloud, referenceVerifyResults, type ReferenceCloud } from '../support/reference-cloud.ts';

const checkout = checkOutIncompatibleVersion().folder;
let cloud: ReferenceCloud;
useDeploymentFixture([namespace], async () => {
  buildOperatorImage(checkout);
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  cloud = await deployReferenceCloud({ checkout });
});
// The next files need the current image, even if this one has failed.
afterAll(() => buildOperatorImage('.'));

it('restores a backup of version 0.2.0 with its users, images, volumes, instances and secrets', async () => {
  const { kubeconfig } = readClusterInfo();
  const { ceph, member } = cloud;
  const inNamespace = (...args: string[]) => kubectl([...args, '-n', namespace]);
  const runOldPlugin = (...args: string[]) =>
    execFileSync(`${checkout}/bin/kubectl-openstack`, ['--kubeconfig', kubeconfig, '-n', namespace, ...args]);
  const expectIntactWorkload = await createWorkload(cloud);
  const image = await createImage(cloud);
  const volume = await member.json('POST', 'block-storage/volumes', { volume: { size: 1, imageRef: image.id } });
  await member.waitForStatus(`block-storage/volumes/${volume.id}`, 'available');

  runOldPlugin('backup');
  const backupID = (await inNamespace('get', 'openstackbackups', '-o=jsonpath={.items[0].status.backupID}')).trim();
  runOldPlugin('teardown', '--yes');
  const computeVolume = `pvc/data-${controlPlaneName}-nova-compute-0`;
  await inNamespace('annotate', computeVolume, 'openstack.k8s.io/state-version=1');
  await inNamespace('label', computeVolume, 'keep=true');
  await inNamespace('delete', 'secrets,pvc', '-l', 'app.kubernetes.io/managed-by=openstack-operator,!keep');

  buildOperatorImage('.');
  // Both versions have the same image tag, so the annotation ensures that the Pods are replaced.
  await deployReferenceCloud({ chartValues: ['podAnnotations.version=next'] });
  await expect(member.logInAgain()).rejects.toThrow('HTTP 401');
  const restore = ['restore', '-n', namespace, '--yes', '--allow-unauthenticated', backupID];
  const { code, stdout, stderr } = await spawnKubectlPlugin(kubeconfig, ...restore).exited;
  expect(code, stdout + stderr).toBe(0);
  await waitForStableReady(300);

  await member.logInAgain();
  await expectIntactWorkload();
  expect(image.data.equals(ceph.read('volumes', `volume-${volume.id}`, image.data.length))).toBe(true);
  await member.request('DELETE', `block-storage/volumes/${volume.id}`);
  await member.waitForDeletion(`block-storage/volumes/${volume.id}`);
  expect(ceph.listImages('volumes')).not.toContain(`volume-${volume.id}`);
  const consistency = '-o=jsonpath={.status.conditions[?(@.type=="DataConsistent")].status}';
  expect(await inNamespace('get', controlPlaneRef, consistency)).toBe('True');
  expect(await runVerifyCommand()).toEqual(referenceVerifyResults);
});
