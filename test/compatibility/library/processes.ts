/** Exercises the section "Run and install", and the sandbox. They run in this process, which saves their start. */
import { writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import type { KindDefinition } from 'openstack-operator';
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest';
import { findFreePort } from '../../../src/tools/quickstart/processes.ts';
import { startCommand } from '../../kubectl/command.ts';
import { startBareCluster, type BareCluster } from '../../support/real-cluster.ts';
import { openUiSession } from '../../support/ui-session.ts';
import { exercise, library } from './exercise.ts';
import { apiVersion, declaration, declareJob, declareServer, defineWiki, describeKind, stepOf } from './wiki.ts';

const polling = { timeout: 600_000, interval: 200 };
const commandNames = 'run manifests status why trace history graph ui plan retry pause resume'.split(' ');
const manifestOf = (name: string, tag = '1') => ({ apiVersion, kind: 'Wiki', metadata: { name }, spec: { tag } });
const defineKinds = () => [defineWiki(declareJob(), declareServer())];

let cluster: BareCluster;
beforeAll(() => void (cluster = startBareCluster('test-baseline-library', { nodes: 1 })));
afterAll(() => cluster?.stop());

/** Does not block this process, in which the operator runs. */
async function kubectl(args: string, target: { kubeconfig: string } = cluster): Promise<string> {
  const { code, output } = await startCommand(`kubectl ${args}`, target).result;
  expect(code, output).toBe(0);
  return output;
}

function saveFile(content: string | object): string {
  const file = join(cluster.dir, 'manifest.yaml');
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content));
  return file;
}

/** Collects the output of this process until the end of the test. Returns a function that takes what is new. */
function captureOutput(): () => string {
  let output = '';
  for (const stream of [process.stdout, process.stderr]) {
    const spy = vi.spyOn(stream, 'write').mockImplementation((text) => ((output += String(text)), true));
    onTestFinished(() => spy.mockRestore());
  }
  return () => ([output, (output = '')] as const)[0];
}

async function waitForOutput(takeOutput: () => string, pattern: RegExp): Promise<string> {
  let output = '';
  await vi.waitFor(() => expect((output += takeOutput())).toMatch(pattern), polling);
  return pattern.exec(output)![0];
}

/** Returns a function that runs a command of the operator, and resolves to its exit code and its output. */
function useCommandLine(kinds: readonly KindDefinition[], takeOutput = captureOutput()) {
  const { argv } = process;
  vi.stubEnv('PATH', [dirname(cluster.kubectl), process.env['PATH']].join(delimiter));
  onTestFinished(() => void ((process.argv = argv), vi.unstubAllEnvs()));
  return async (command: string) => {
    process.argv = [process.execPath, 'main.ts', '--kubeconfig', cluster.kubeconfig, ...command.split(' ')];
    return [await library.runCli({ kinds }), takeOutput()] as const;
  };
}

/** Calls the handlers of Ctrl+C at the end of the test, or earlier if the result is called. */
function useCtrlC(): () => void {
  const others = process.listeners('SIGINT');
  const press = (): void => {
    for (const handler of process.listeners('SIGINT').filter((each) => !others.includes(each))) {
      process.off('SIGINT', handler);
      handler('SIGINT');
    }
  };
  onTestFinished(press);
  return press;
}

exercise(['installation', 'why', '--help'], 'messages name the install command of the operator', async () => {
  const operator = library.defineOperator({ ...declaration, installation: { operator: 'helm install wiki' } });
  const steps = { Deployed: stepOf(declareServer()) };
  const run = useCommandLine([library.defineKind({ ...describeKind('Page'), operator }, { version: 1, steps })]);
  expect(await run('--help')).toEqual([0, expect.stringContaining('Usage: wiki-operator')]);
  expect((await run('why'))[1]).toContain('helm install wiki');
});

exercise(
  ['runCli({ kinds })', 'wiki-operator why', '--image', ...commandNames],
  'the command line installs, runs, inspects and controls an operator',
  async () => {
    const [kinds, takeOutput, pressCtrlC, port] = [defineKinds(), captureOutput(), useCtrlC(), await findFreePort()];
    const run = useCommandLine(kinds, takeOutput);
    const [, withImage] = await run('manifests --image example.com/wiki:1');
    expect(withImage).toMatch(/kind: Deployment[^]*image: example.com\/wiki:1/);
    await kubectl(`apply --server-side -f ${saveFile((await run('manifests'))[1])}`);
    await kubectl('wait --for=condition=Established crd --all --timeout=10m');
    await kubectl(`apply -f ${saveFile(manifestOf('team'))}`);
    const operator = run(`run --http-port 0 --web-port ${port}`);
    await kubectl('wait wiki/team --for=condition=Ready --timeout=10m');

    expect(await run('status')).toEqual([0, expect.stringMatching(/Wiki\/team +Ready/)]);
    expect(await run('why')).toEqual([0, expect.stringContaining('Ready')]);
    expect(await run('why a b c')).toEqual([3, expect.stringContaining('wiki-operator why')]);
    expect(await run('trace wiki/team')).toEqual([0, expect.stringMatching(/Wiki\/team +Ready/)]);
    expect(await run('history')).toEqual([0, expect.stringMatching(/Wiki\/team.*Completed/)]);
    expect(await run('graph wiki/team')).toEqual([0, expect.stringMatching(/stateDiagram[^]*Deployed/)]);
    const upgrade = saveFile(manifestOf('team', '2'));
    expect(await run(`plan -f ${upgrade}`)).toEqual([1, expect.stringMatching(/team-migrate/)]);
    expect(await run('retry wiki/team')).toEqual([0, expect.anything()]);
    expect(await kubectl('get wiki/team -o jsonpath={.metadata.annotations}')).toContain('wiki.example.com/retry');
    for (const [command, state] of Object.entries({ pause: 'Paused', resume: 'Ready' })) {
      expect(await run(`${command} wiki/team`)).toEqual([0, expect.anything()]);
      await kubectl(`wait wiki/team --for=jsonpath={.status.state}=${state} --timeout=10m`);
    }

    const ui = run(`ui --yes --no-browser --port 0 --operator-port ${port}`);
    const link = await waitForOutput(takeOutput, /(?<=works once: )http:\S+/);
    const { request } = await openUiSession(link);
    expect((await request('/api/v1/resources')).body).toContain('team');
    pressCtrlC();
    expect([(await ui)[0], (await operator)[0]]).toEqual([0, 0]);
  },
);

exercise(['buildManifests', 'runOperator'], 'an entry point installs and runs an operator', async () => {
  const [kinds, pressCtrlC] = [defineKinds(), useCtrlC()];
  const list = { apiVersion: 'v1', kind: 'List', items: library.buildManifests(kinds) };
  await kubectl(`apply --server-side -f ${saveFile(list)}`);
  await kubectl('wait --for=condition=Established crd --all --timeout=10m');
  await kubectl(`apply -f ${saveFile(manifestOf('own'))}`);
  const operator = library.runOperator({ kinds, kubeconfig: cluster.kubeconfig, httpPort: 0, logLevel: 'error' });
  await kubectl('wait wiki/own --for=condition=Ready --timeout=10m');
  pressCtrlC();
  expect(await operator).toBe(0);
});

exercise(['runSandbox', 'kubectl'], 'the sandbox serves the web UI and an API server', async () => {
  const [takeOutput, pressCtrlC] = [captureOutput(), useCtrlC()];
  const sandbox = library.runSandbox({ kinds: defineKinds(), manifests: [manifestOf('team')] });
  const usage = await waitForOutput(takeOutput, /Web UI: [^]*KUBECONFIG=\S+/);
  const [, url = '', kubeconfig = ''] = /(http:\S+)[^]*=(\S+)/.exec(usage)!;
  await kubectl('wait wiki/team --for=create --for=condition=Ready --timeout=10m', { kubeconfig });
  expect(await (await fetch(url)).text()).toContain('team');
  pressCtrlC();
  expect(await sandbox).toBe(0);
});
