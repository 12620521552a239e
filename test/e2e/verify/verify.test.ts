import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { condition, ensureOperator, makeNamespace } from '../support/cloud.ts';
import { cluster, get, kubectl, list, until } from '../support/kubectl.ts';
import { applyControlPlane, cloud, controlPlane, lines, parseVerifySteps, services } from '../support/whole-cloud.ts';
import { startPlugin } from '../../support/plugin.ts';
import { faults } from './faults.ts';

/** What each fault made it say, and after how many seconds. */
const told: string[] = [];

const begin = () => startPlugin(cluster().kubeconfig, 'verify', '-n', cloud, '-o', 'json');

const allSpeak = async (): Promise<boolean> =>
  (await lines('openstack compute service list -f value -c State')).every((state) => state === 'up');

/** One cloud; each test leaves it as it was. */
describe('kubectl openstack verify', () => {
  beforeAll(async () => {
    await ensureOperator();
    await makeNamespace(cloud);
    await applyControlPlane();
    await condition(cloud, controlPlane, 'Ready', 420);
  });
  afterAll(() => console.log(told.join('\n')));

  it('finds nothing wrong with a cloud that is well', async () => {
    const { code, said } = await begin().ended;
    console.log(said);
    expect(parseVerifySteps(said).filter(({ ok }) => !ok)).toEqual([]);
    expect(code).toBe(0);
  });

  describe('on a cloud that nobody repairs', () => {
    beforeAll(() => pauseAll('=true'));
    afterAll(async () => {
      await pauseAll('-');
      await condition(cloud, controlPlane, 'Ready', 120);
      expect((await begin().ended).code).toBe(0);
    });

    it.each(faults)('$fault: says so at the step $step', async ({ fault, step, says, plant, mend }) => {
      await plant();
      try {
        const start = Date.now();
        const { code, said, complained } = await begin().ended;
        console.log(`${fault}\n${said}${complained}`);
        const failed = parseVerifySteps(said).find(({ ok }) => !ok);
        told.push(`${fault} (${Math.round((Date.now() - start) / 1000)} s): ${failed?.message}`);
        expect(failed).toMatchObject({ step, message: expect.stringMatching(says) });
        expect(code).toBe(1);
      } finally {
        await mend();
        // Nova takes a part that was away for dead until it speaks again, and the next fault would be that.
        if (step === 'server') await until('every part of Nova to speak again', 90, allSpeak, 5_000);
      }
    });
  });

  it.each([
    { what: 'its Pod is deleted', end: (pod: string) => kubectl(['delete', 'pod', '-n', cloud, pod]) },
    { what: 'the program is killed', end: () => Promise.resolve(running.child.kill('SIGKILL')) },
  ])('leaves nothing when $what in the middle', async ({ end }) => {
    running = begin();
    const pod = await until('its network', 60, async () => {
      const ours = ['-l', 'app.kubernetes.io/name=openstack-verify', '--field-selector=status.phase=Running'];
      const [found] = await list(cloud, 'pods', ...ours);
      const log = found && (await kubectl(['logs', '-n', cloud, found.metadata.name]));
      return log?.includes('"network"') === true && found?.metadata.name;
    });
    await end(pod);
    await until(`Pod/${pod} to end`, 60, async () => {
      const { phase } = ((await get(cloud, 'pod', pod))?.['status'] ?? {}) as { phase?: string };
      return phase !== 'Running';
    });
    await running.ended;
    // All that a run makes is called like its Pod.
    const all = await lines(
      'for each in server image network port flavor; do openstack $each list -f value -c Name; done; echo end',
    );
    expect(all.filter((each) => each === 'end' || each.endsWith(pod.slice(-5)))).toEqual(['end']);
  });
});

let running: ReturnType<typeof begin>;

async function pauseAll(value: string): Promise<void> {
  const types = ['openstackcontrolplanes', ...services.map(([type]) => type)].join(',');
  await kubectl(['annotate', '-n', cloud, types, '--all', '--overwrite', `openstack.k8s.io/paused${value}`]);
  await pause(3000);
}
