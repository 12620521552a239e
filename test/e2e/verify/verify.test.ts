import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitForCondition, ensureOperator, createRestrictedNamespace } from '../support/cloud.ts';
import { readClusterInfo, getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneRef,
  runAdminScript,
  parseVerifySteps,
  controlPlaneServices,
} from '../support/whole-cloud.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { verifyFaults } from './faults.ts';

/** What each fault made it say, and after how many seconds. */
const reportRows: string[] = [];

const startVerify = () =>
  spawnKubectlPlugin(readClusterInfo().kubeconfig, 'verify', '-n', controlPlaneNamespace, '-o', 'json');

const areNovaServicesUp = async (): Promise<boolean> =>
  (await runAdminScript('openstack compute service list -f value -c State')).every((state) => state === 'up');

/** One cloud; each test leaves it as it was. */
describe('kubectl openstack verify', () => {
  beforeAll(async () => {
    await ensureOperator();
    await createRestrictedNamespace(controlPlaneNamespace);
    await applyControlPlane();
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 420);
  });
  afterAll(() => console.log(reportRows.join('\n')));

  it('finds nothing wrong with a cloud that is well', async () => {
    const { code, stdout } = await startVerify().exited;
    console.log(stdout);
    expect(parseVerifySteps(stdout).filter(({ ok }) => !ok)).toEqual([]);
    expect(code).toBe(0);
  });

  describe('on a cloud that nobody repairs', () => {
    beforeAll(() => setPausedAnnotation('=true'));
    afterAll(async () => {
      await setPausedAnnotation('-');
      await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 120);
      expect((await startVerify().exited).code).toBe(0);
    });

    it.each(verifyFaults)(
      '$fault: says so at the step $step',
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
          // Nova takes a part that was away for dead until it speaks again, and the next fault would be that.
          if (step === 'server') await waitFor('every part of Nova to speak again', 90, areNovaServicesUp, 5_000);
        }
      },
    );
  });

  it.each([
    {
      what: 'its Pod is deleted',
      interrupt: (pod: string) => kubectl(['delete', 'pod', '-n', controlPlaneNamespace, pod]),
    },
    { what: 'the program is killed', interrupt: () => Promise.resolve(running.child.kill('SIGKILL')) },
  ])('leaves nothing when $what in the middle', async ({ interrupt }) => {
    running = startVerify();
    const pod = await waitFor('its network', 60, async () => {
      const selectors = ['-l', 'app.kubernetes.io/name=openstack-verify', '--field-selector=status.phase=Running'];
      const [found] = await listObjects(controlPlaneNamespace, 'pods', ...selectors);
      const log = found && (await kubectl(['logs', '-n', controlPlaneNamespace, found.metadata.name]));
      return log?.includes('"network"') === true && found?.metadata.name;
    });
    await interrupt(pod);
    await waitFor(`Pod/${pod} to end`, 60, async () => {
      const { phase } = ((await getObject(controlPlaneNamespace, 'pod', pod))?.['status'] ?? {}) as { phase?: string };
      return phase !== 'Running';
    });
    await running.exited;
    // All that a run makes is called like its Pod.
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
