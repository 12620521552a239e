import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { everyNthInNightly } from '../../support/tier.ts';
import { waitForCondition } from '../support/cluster.ts';
import { deployControlPlane } from '../support/control-plane.ts';
import { readClusterInfo, getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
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
    await deployControlPlane();
    initialResources = await listResources();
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

    it.each(everyNthInNightly(6, verifyFaults))(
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
    const pod = await waitForNetworkStep();
    await interrupt(pod);
    await waitFor(`Pod/${pod} to terminate`, 60, async () => {
      const { phase } = ((await getObject(controlPlaneNamespace, 'pod', pod))?.['status'] ?? {}) as { phase?: string };
      return phase !== 'Running';
    });
    await running.exited;
    expect(await listResources()).toEqual(initialResources);
  });

  it('passes twice concurrently, and deletes the resources of a killed run', async () => {
    running = startVerify();
    const pod = await waitForNetworkStep();
    await kubectl(['delete', 'pod', '-n', controlPlaneNamespace, pod, '--grace-period=1']);
    await running.exited;
    const jobs = ['jobs', '-n', controlPlaneNamespace, '-l', 'app.kubernetes.io/name=openstack-verify'];
    await kubectl(['delete', ...jobs]);
    const results = await Promise.all([startVerify().exited, startVerify().exited]);
    expect(results).toMatchObject([{ code: 0 }, { code: 0 }]);
    expect(await listResources()).toEqual(initialResources);
  });
});

/** Returns the name of the running verify Pod after it has reported the step `network`. */
function waitForNetworkStep(): Promise<string> {
  return waitFor('the network step', 60, async () => {
    const selectors = ['-l', 'app.kubernetes.io/name=openstack-verify', '--field-selector=status.phase=Running'];
    const [found] = await listObjects(controlPlaneNamespace, 'pods', ...selectors);
    const log = found && (await kubectl(['logs', '-n', controlPlaneNamespace, found.metadata.name]));
    return log?.includes('"network"') === true && found?.metadata.name;
  });
}

/** Lists the resources of all projects, for each type that the command creates. */
async function listResources(): Promise<string[]> {
  const lists = ['project', 'user', 'image', 'network', 'port', 'security group'].map((type) => `${type} list`);
  const commands = [...lists, 'server list --all-projects', 'flavor list --all'];
  return (
    await runAdminScript(commands.map((each) => `openstack ${each} -f value -c ID -c Name`).join(' && '))
  ).toSorted();
}

let initialResources: string[];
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
