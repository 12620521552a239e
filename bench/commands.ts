/**
 * `node bench/commands.ts [--checkout FOLDER]` measures the CPU time of the commands in the README: `npm start` until the
 * cloud is Ready, and `status`, `plan`, `images` and `preflight` against that sandbox. `npm run bench:compare -- --on commands` runs it for
 * several commits.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCpuSeconds } from './cpu.ts';
import { median } from './median.ts';

const { values } = parseScriptArgs({ options: { checkout: { type: 'string', default: '.' } } });
const cwd = resolve(values.checkout);
const read = (file: string): string => readFileSync(join(cwd, file), 'utf8');
const entryPoint = /"start": ".* (\S+)"/.exec(read('package.json'))![1]!;
const cacheHome = mkdtempSync(join(tmpdir(), 'bench-commands-'));
// Node.js would parse additional CAs at each start.
const env = {
  ...process.env,
  NODE_COMPILE_CACHE: undefined,
  NODE_EXTRA_CA_CERTS: undefined,
  XDG_CACHE_HOME: cacheHome,
};
const report = (label: string, seconds: number): void => console.log(`${label}: ${seconds.toFixed(3)} CPU-s`);

const [minimal, large] = ['samples/controlplane-minimal.yaml', 'samples/controlplane-all-services.yaml'].map((file) =>
  resolve(file),
);
const manifestCommands = {
  images: ['images', '-f', minimal!],
  'images, all services': ['images', '-f', large!],
  preflight: ['preflight'],
  'preflight, all services': ['preflight', '-f', large!],
};

try {
  rmSync(join(cwd, 'node_modules', '.cache', 'node'), { recursive: true, force: true });
  await measureSandbox('first npm start');
  await measureSandbox('npm start', (kubeconfig) => {
    const status = (): number => measurePlugin(kubeconfig, ['status'], 0);
    // The first run builds the plugin and its code cache.
    status();
    // One run takes only a few ticks of the CPU clock.
    report('status', Array.from({ length: 10 }, status).reduce((sum, seconds) => sum + seconds) / 10);
    const upgrade = `${read('samples/controlplane-minimal.yaml')}  release: "2026.2"\n`;
    report('plan', measurePlugin(kubeconfig, ['plan', '-f', '-'], 2, upgrade));
    for (const [label, args] of Object.entries(manifestCommands)) {
      // The first run extends the code cache of the command.
      const [, ...runs] = Array.from({ length: 4 }, () => measurePlugin(kubeconfig, args, 0));
      report(label, median(runs));
    }
  });
} finally {
  rmSync(cacheHome, { recursive: true });
}

async function measureSandbox(label: string, onReady?: (kubeconfig: string) => void): Promise<void> {
  const sandbox = spawn(process.execPath, [entryPoint], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(sandbox, 'exit');
  try {
    let kubeconfig = '';
    for await (const line of createInterface({ input: sandbox.stdout })) {
      kubeconfig = /KUBECONFIG=(\S+)/.exec(line)?.[1] ?? kubeconfig;
      if (!/All \d+ resources are Ready/.test(line)) continue;
      report(label, readCpuSeconds(sandbox.pid!));
      onReady?.(kubeconfig);
      return;
    }
    throw new Error('the sandbox exited before the cloud was Ready');
  } finally {
    sandbox.kill('SIGINT');
    await exited;
  }
}

/** Returns the CPU seconds of one command. Throws if it exits with another code than `exitCode`. */
function measurePlugin(kubeconfig: string, args: readonly string[], exitCode: number, input = ''): number {
  const readChildSeconds = (): number => readCpuSeconds(process.pid, true) - readCpuSeconds(process.pid);
  const before = readChildSeconds();
  const options = { env: { ...env, KUBECONFIG: kubeconfig }, input };
  const { status, output } = spawnSync(join(cwd, 'bin', 'kubectl-openstack'), args, options);
  if (status !== exitCode) throw new Error(`${args[0]} exited with the code ${status}:\n${output.join('')}`);
  return readChildSeconds() - before;
}
