import { beforeEach, expect, it } from 'vitest';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { createReadyCluster, keystoneStack, type TestCluster } from '../../../../../test/support/test-cluster.ts';
import { ApiError } from '../../../../kube/errors.ts';
import { Builtin, refOf } from '../../../../kube/object.ts';
import { runCli } from '../../run.ts';

let cloud: TestCluster;
/** The logs by prefix of the Pod name. */
let logs: Record<string, string[] | ApiError>;
beforeEach(async () => void (cloud = await createReadyCluster(keystoneStack)));

function start(...args: string[]) {
  const result = { code: -1, lines: [] as string[], errors: '', interrupt: new AbortController() };
  const cli = createTestCli(
    { client: cloud.admin, clock: cloud.clock },
    (text) => result.lines.push(text.replace(/^\[\S+\] /, '').trimEnd()),
    {
      printError: (text) => void (result.errors += text),
      trapSignals: () => result.interrupt.signal,
      readLog: async function* ({ namespace, pod, container }, { previous }) {
        const [, log = []] = Object.entries(logs).find(([prefix]) => pod.startsWith(prefix)) ?? [];
        if (log instanceof ApiError) throw log;
        const { spec } = await cloud.admin.get(Builtin.Pod, { namespace, name: pod });
        if (container === spec?.containers[0]?.name) yield* previous ? ['crashed'] : log;
      },
    },
  );
  void runCli(['logs', ...args], cli).then((code) => (result.code = code));
  return result;
}

async function run(...args: string[]) {
  const result = start(...args);
  await cloud.clock.advanceUntil(() => result.code >= 0, 60_000);
  return result;
}

const at = (second: number, text: string): string => `2026-01-01T00:00:0${second}Z ${text}`;

it('merges the selected Pods by time, also across time zones, and removes control characters', async () => {
  logs = { 'keystone-api': [at(1, 'a'), at(2, 'c\u001b')], mariadb: ['2026-01-01T02:00:01.5+02:00 b'] };
  expect(await run()).toMatchObject({ code: 0, lines: ['a', 'b', 'c\ufffd'] });
  expect(await run('mariadb')).toMatchObject({ code: 0, lines: ['b'] });
  expect(await run('--component', 'server')).toMatchObject({ code: 0, lines: ['b'] });
  expect(await run('--component', 'apj')).toMatchObject({ code: 3, errors: expect.stringContaining('api, ') });
});

it('prints the other logs if one is unreadable', async () => {
  logs = { 'keystone-api': [at(1, 'a')], mariadb: new ApiError('ServerError', 'reach the node') };
  expect(await run()).toMatchObject({ code: 1, lines: ['a'], errors: expect.stringContaining('reach the node') });
});

it('reads the previous run only of containers that have restarted', async () => {
  logs = {};
  expect(await run('--previous')).toMatchObject({ code: 1, lines: [] });
  cloud.world.faults.inject('pod-crash:keystone-api');
  await cloud.clock.advance(60_000);
  expect(await run('--previous')).toMatchObject({ code: 0, lines: ['crashed'] });
});

const id = (digit: number): string => `req-${digit}0000000-0000-0000-0000-000000000000`;

it.each([id(1), id(2), id(3)])('finds the whole request and its traceback from %s', async (requestID) => {
  const record = (text: string): string => `2026-01-01 00:00:00.123 7 ERROR module ${text}`;
  const origin = [record(`[None ${id(1)} user] failed`), record('Traceback:'), '  File "api.py"'];
  const calls = [record(`[${id(1)} ${id(2)} user] first`), record(`[${id(1)} ${id(3)} user] second`)];
  const unrelated = ['GET /healthcheck', record(`[${id(4)} ${id(5)} user] other`), record('Traceback:')];
  logs = {
    mariadb: [...origin, ...unrelated].map((line) => at(1, line)),
    'keystone-api': [...unrelated, ...calls].map((line) => at(2, line)),
  };
  expect(await run('--request-id', requestID)).toMatchObject({ code: 0, lines: [...origin, ...calls] });
  expect(await run('--request-id', id(6))).toMatchObject({ code: 1, lines: [] });
});

it('finds the whole request in JSON logs', async () => {
  const record = (local: number, global?: number): string =>
    `{"message": "a", "context": {"request_id": "${id(local)}", "global_request_id": ${global ? `"${id(global)}"` : null}}}`;
  logs = { mariadb: [at(1, record(1)), at(1, record(4))], 'keystone-api': [at(2, record(2, 1)), at(2, record(5, 4))] };
  expect(await run('--request-id', id(2))).toMatchObject({ code: 0, lines: [record(1), record(2, 1)] });
});

it('follows a closed stream without repeating lines, and follows a new Pod', async () => {
  const pod = cloud.world.api.store.list(Builtin.Pod).find(({ metadata }) => metadata.name.startsWith('keystone-api'))!;
  const lines = [at(1, 'a')];
  logs = { [pod.metadata.name]: lines, 'keystone-api': [at(3, 'new Pod')] };
  const result = start('keystone', '--follow');
  await cloud.clock.advanceUntil(() => result.lines.includes('a'), 60_000);
  lines.push(at(2, 'b'));
  await cloud.clock.advanceUntil(() => result.lines.includes('b'), 60_000);
  await cloud.admin.delete(Builtin.Pod, refOf(pod));
  await cloud.clock.advanceUntil(() => result.lines.includes('new Pod'), 60_000);
  result.interrupt.abort();
  await cloud.clock.advanceUntil(() => result.code >= 0, 60_000);
  expect(result).toMatchObject({ code: 0, lines: ['a', 'b', 'new Pod'] });
});
