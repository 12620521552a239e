/** Follows "Build your own operator" of version 0.3.0 with the packed library. Each test continues from the previous one. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { findFreePort } from '../../src/tools/quickstart/processes.ts';
import { commandsUnderHeadings } from '../e2e/support/docs-shell.ts';
import { startCommand } from '../kubectl/command.ts';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { useBaselineTree, useTemporaryFolder } from './baseline.ts';
import { saveTutorialFiles } from './snippets.ts';

const tree = useBaselineTree();
const page = join(tree, 'docs/tutorials/build-an-operator.md');
/** Its folder is outside the tree, so that it finds no package of this checkout. */
const project = useTemporaryFolder('wiki-operator-');
let cluster: BareCluster;

beforeAll(() => void (cluster = startBareCluster('test-baseline-tutorial', { nodes: 1 })));
afterAll(() => cluster?.stop());

const commandsOf = (heading: string): string[] =>
  commandsUnderHeadings(page, heading).map((command) => command.replace('~/wiki-operator', project));
const start = (command: string, target: { kubeconfig: string } = cluster) =>
  startCommand(`export NO_COLOR=1; ${command}`, target, command.includes('build:library') ? '.' : project);

/** Runs a command, asserts its exit code, and returns its output. */
async function run(command: string, expectedCode = 0, target?: { kubeconfig: string }): Promise<string> {
  const { code, output } = await start(command, target).result;
  expect(code, `${command}\n${output}`).toBe(expectedCode);
  return output;
}

it('installs the package, whose types fit the files of the tutorial and the Redis example', async () => {
  for (const command of commandsOf('Create a project')) await run(command);
  saveTutorialFiles(page, project);
  cpSync(join(tree, 'examples/redis'), join(project, 'redis'), { recursive: true });
  await run('npx tsc');
  expect(await run('node redis/main.ts manifests')).toContain('redisbackups.redis.example.com');
  rmSync(join(project, 'redis'), { recursive: true });
});

it('passes the model test', async () => {
  for (const command of commandsOf('Test the kind')) expect(await run(command)).toContain('1 passed');
});

it('catches the bug, replays it and writes a report', async () => {
  const file = join(project, 'wiki.ts');
  const [correct, step] = [readFileSync(file, 'utf8'), /Deployed: .*/];
  writeFileSync(file, correct.replace(step, /Deployed: .*sticky.*/.exec(readFileSync(page, 'utf8'))![0]));
  const failure = "the invariant 'the new server waits for its migration' is violated";
  const output = await run('npx vitest run', 1);
  expect(output).toContain(failure);
  const replay = await run(`MODEL_REPORT_DIR=reports ${/(?<=Replay: ).*/.exec(output)![0]}`, 1);
  expect(replay).toContain('1 of 1 paths failed');
  expect(readFileSync(/(?<=Report: )\S+/.exec(replay)![0], 'utf8')).toContain('waits for its migration');
  writeFileSync(file, correct);
});

it('upgrades the Wiki in the sandbox', async () => {
  const [startSandbox = '', upgrade = ''] = commandsOf('Watch the kind in the web UI');
  const sandbox = start(startSandbox);
  await sandbox.waitFor(/is Ready/);
  const target = { kubeconfig: await sandbox.waitFor(/(?<=KUBECONFIG=)\S+/) };
  await run(upgrade, 0, target);
  await run('kubectl wait deployment/team-server --for=jsonpath={.metadata.generation}=2 --timeout=10m', 0, target);
  expect(await sandbox.pressCtrlC()).toMatchObject({ code: 0 });
});

it('previews the migration and the restart', async () => {
  const commands = commandsOf('Preview a change');
  const plan = commands.pop()!;
  for (const command of commands) await run(command);
  const output = await run(plan, 1);
  for (const name of ['team-migrate', 'team-server']) expect(output).toContain(name);
});

it('installs, inspects and removes the operator', async () => {
  const [install = '', create = '', watch = '', history = '', ui = '', ...cleanUp] = commandsOf(
    'Install the operator in a cluster',
  );
  await run(install.replace('IMAGE', 'example.com/wiki-operator:1'));
  await run('kubectl wait --for=condition=Established crd --all --timeout=10m');
  // Simulated nodes run no containers, so the operator also runs on this host.
  const port = await findFreePort();
  const operator = start(`node main.ts run --http-port 0 --web-port ${port}`);
  await run(create);
  await start(watch).waitFor(/Wiki\/team.* Ready/);
  expect(await run(history)).toContain('Wiki/team');
  await start(`${ui} --operator-port ${port} --yes --no-browser --port 0`).waitFor(/http:\S+/);
  await run(cleanUp.shift()!);
  expect(await operator.pressCtrlC()).toMatchObject({ code: 0 });
  for (const command of cleanUp) await run(command);
  expect(await run('kubectl get crds,namespaces -o name')).not.toContain('wiki');
});
