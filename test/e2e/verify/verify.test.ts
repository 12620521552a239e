import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitForCondition, ensureOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { readClusterInfo, getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneRef,
  runAdminScript,
  parseVerifySteps,
  controlPlaneServices,
} from '../support/minimal-control-plane.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { verifyFaults } from './faults.ts';

/** The failure message and the detection time of each fault. */
const reportRows: string[] = [];

const startVerify = () =>
  spawnKubectlPlugin(readClusterInfo().kubeconfig, 'verify', '-n', controlPlaneNamespace, '-o', 'json');

const areNovaServicesUp = async (): Promise<boolean> =>
  (await runAdminScript('openstack compute service list -f value -c State')).every((state) => state === 'up');

/** The tests share one control plane, so each test must undo its changes. */
describe('kubectl openstack verify', () => {
  beforeAll(async () => {
    await ensureOperator();
    await createRestrictedNamespace(controlPlaneNamespace);
    await applyControlPlane();
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 420);
  });
  afterAll(() => console.log(reportRows.join('\n')));

  it('passes on a healthy control plane', async () => {
    const { code, stdout } = await startVerify().exited;
    console.log(stdout);
    expect(parseVerifySteps(stdout).filter(({ ok }) => !ok)).toEqual([]);
    expect(code).toBe(0);
  });

  describe('on a paused control plane', () => {
    beforeAll(() => setPausedAnnotation('=true'));
    afterAll(async () => {
      await setPausedAnnotation('-');
      await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 120);
      expect((await startVerify().exited).code).toBe(0);
    });

    it.each(verifyFaults)(
      '$description: fails at the $step step',
      async ({ description, step, messagePattern, inject, repair }) => {
        await inject();
        try {
          const start = Date.now();
          const { code, stdout, stderr } = await startVerify().exited;
          console.log(`${description}\n${stdout}${stderr}`);
          const failed = parseVerifySteps(stdout).find(({ ok }) => !ok);
          reportRows.push(`${description} (${Math.round((Date.now() - start) / 1000)} s): ${failed?.message}`);
          expect(failed).toMatchObject({ step, message: expect.stringMatching(messagePattern) });
          expect(code).toBe(1);
        } finally {
          await repair();
          // Wait until Nova reports all its services as up. A restarted service counts as down until its next
          // heartbeat, which would mask the next fault.
          if (step === 'server') await waitFor('all Nova services to be up', 90, areNovaServicesUp, 5_000);
        }
      },
    );
  });

  it.each([
    {
      description: 'its Pod is deleted',
      interrupt: (pod: string) => kubectl(['delete', 'pod', '-n', controlPlaneNamespace, pod]),
    },
    { description: 'the CLI process is killed', interrupt: () => Promise.resolve(running.child.kill('SIGKILL')) },
  ])('leaves no OpenStack resources behind when $description during a run', async ({ interrupt }) => {
    running = startVerify();
    const pod = await waitFor('the network step', 60, async () => {
      const selectors = ['-l', 'app.kubernetes.io/name=openstack-verify', '--field-selector=status.phase=Running'];
      const [found] = await listObjects(controlPlaneNamespace, 'pods', ...selectors);
      const log = found && (await kubectl(['logs', '-n', controlPlaneNamespace, found.metadata.name]));
      return log?.includes('"network"') === true && found?.metadata.name;
    });
    await interrupt(pod);
    await waitFor(`Pod/${pod} to terminate`, 60, async () => {
      const { phase } = ((await getObject(controlPlaneNamespace, 'pod', pod))?.['status'] ?? {}) as { phase?: string };
      return phase !== 'Running';
    });
    await running.exited;
    // Find the OpenStack resources that `kubectl openstack verify` created. They share their name suffix with the
    // verify Pod.
    const all = await runAdminScript(
      'for each in server image network port flavor; do openstack $each list -f value -c Name; done; echo end',
    );
    expect(all.filter((resourceName) => resourceName === 'end' || resourceName.endsWith(pod.slice(-5)))).toEqual([
      'end',
    ]);
  });
});

let running: ReturnType<typeof startVerify>;

async function setPausedAnnotation(value: string): Promise<void> {
  const types = ['openstackcontrolplanes', ...controlPlaneServices.map(([type]) => type)].join(',');
  await kubectl([
    'annotate',
    '-n',
    controlPlaneNamespace,
    types,
    '--all',
    '--overwrite',
    `openstack.k8s.io/paused${value}`,
  ]);
  await pause(3000);
}
