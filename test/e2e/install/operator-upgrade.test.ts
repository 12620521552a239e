// @module-tag data-safety
/** Upgrades the operator with Helm, in a reference cloud that the baseline version has deployed. */
import { afterAll, expect, it } from 'vitest';
import { checkOutBaselineVersion } from '../../operator-upgrade/version.ts';
import { createImage, createServer } from '../smoke/workloads.ts';
import { operatorNamespace, readSecretData, waitForLeaderPod } from '../support/cluster.ts';
import { showOvnNorthbound } from '../support/control-plane.ts';
import { waitForStableReady } from '../support/disruption.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { kubectl, listObjects } from '../support/kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { buildOperatorImage } from '../support/node.ts';
import { planControlPlaneChange } from '../support/plan.ts';
import {
  deployReferenceCloud,
  installChart,
  referenceVerifyResults,
  type ReferenceCloud,
} from '../support/reference-cloud.ts';

let cloud: ReferenceCloud;
useDeploymentFixture([namespace], async () => {
  const checkout = checkOutBaselineVersion().folder;
  buildOperatorImage(checkout);
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  cloud = await deployReferenceCloud({ checkout });
});
// The next files need the current image, even if this one has failed.
afterAll(() => buildOperatorImage('.'));

/** Returns the UIDs of the volumes and of the migration Jobs, and the keys that protect stored data. */
async function readDurableState() {
  const objects = await listObjects(namespace, 'persistentvolumeclaims,jobs');
  const durable = objects.filter(
    ({ kind, metadata }) => kind !== 'Job' || /-(db-sync|cell-setup)$/.test(metadata.name),
  );
  const secrets = ['barbican-kek', 'keystone-credential-keys', 'keystone-admin-password', 'mariadb-root-password'];
  return {
    uids: Object.fromEntries(durable.map(({ metadata }) => [metadata.name, metadata.uid])),
    keys: await Promise.all(secrets.map((name) => readSecretData(namespace, `${controlPlaneName}-${name}`))),
  };
}

it('keeps all data and repeats no migration', async () => {
  const { ceph, member } = cloud;
  const image = await createImage(cloud);
  const server = await createServer(cloud, image.id);
  const volume = await member.json('POST', 'block-storage/volumes', { volume: { size: 1, imageRef: image.id } });
  await member.waitForStatus(`block-storage/volumes/${volume.id}`, 'available');
  const secret = { payload: server.id, payload_content_type: 'text/plain' };
  const secretID = (await member.json<string>('POST', 'key-manager/v1/secrets', secret)).slice(-36);
  const before = await readDurableState();
  expect(before.uids).toHaveProperty(`${controlPlaneName}-nova-db-sync`);
  expect(before.keys).not.toContainEqual({});

  const oldPods = (await listObjects(operatorNamespace, 'pods')).map(({ metadata }) => metadata.name);
  buildOperatorImage('.');
  // Both versions have the same image tag, so the annotation ensures that the Pods are replaced.
  installChart('.', ['podAnnotations.version=next']);
  await waitForLeaderPod(...oldPods);
  // The status still comes from the old version. A new generation is Ready only after this version has reconciled it.
  const patch = JSON.stringify({ spec: { housekeeping: { retention: '744h' } } });
  await kubectl(['patch', '-n', namespace, 'openstackcontrolplane', controlPlaneName, '--type=merge', '-p', patch]);
  await waitForStableReady(300);
  // The plan renders the objects with the code of this checkout.
  expect((await planControlPlaneChange({})).plan).toMatchObject({ workloads: [] });

  const after = await readDurableState();
  expect(after.uids).toEqual(before.uids);
  expect(JSON.stringify(after.keys) === JSON.stringify(before.keys), 'the keys are unchanged').toBe(true);
  expect(image.data.equals(await member.request('GET', `image/v2/images/${image.id}/file`))).toBe(true);
  expect(image.data.equals(ceph.read('volumes', `volume-${volume.id}`, image.data.length))).toBe(true);
  expect(await member.json('GET', `block-storage/volumes/${volume.id}`)).toMatchObject({ status: 'available' });
  expect(await member.json('GET', `compute/servers/${server.id}`)).toMatchObject({ status: 'ACTIVE' });
  expect(await showOvnNorthbound()).toContain(`(neutron-${server.networkID})`);
  const headers = { Accept: 'text/plain' };
  expect(String(await member.request('GET', `key-manager/v1/secrets/${secretID}/payload`, { headers }))).toBe(
    server.id,
  );
  expect(await runVerifyCommand()).toEqual(referenceVerifyResults);
});
