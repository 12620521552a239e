/** Follows `docs/secure/harden.md` on a running cloud with the Legacy profile. */
import { expect, it } from 'vitest';
import { expectNoPlaintextCredentials } from '../smoke/plaintext.ts';
import { createInstance, deployControlPlane, patchControlPlaneSpec } from '../support/control-plane.ts';
import { waitForStableReady } from '../support/disruption.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import {
  controlPlaneNamespace,
  expectedVerifyResults,
  runAdminScript,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';

useDeploymentFixture([controlPlaneNamespace], () => deployControlPlane());

const readResources = `openstack server show existing -f value -c id -c status
  openstack image save --file /tmp/image picture; sha256sum /tmp/image`;

it('keeps its data and encrypts all credentials after one change hardens it', { timeout: 1_800_000 }, async () => {
  await createInstance('existing');
  const resources = await runAdminScript(readResources);
  expect(resources).toContain('ACTIVE');

  await patchControlPlaneSpec({ securityProfile: 'Hardened', tls: { enabled: true } });
  await waitForStableReady(1500);

  expect(await runAdminScript(readResources, { mode: 'Required' })).toEqual(resources);
  await expectNoPlaintextCredentials(async () => expect(await runVerifyCommand()).toEqual(expectedVerifyResults));
});
