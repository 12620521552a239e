import { hostname } from 'node:os';
import { CommanderError } from 'commander';
import { parseFlags, type Flags } from './flags.ts';
import { kinds } from './machines/index.ts';
import { Misuse } from './misuse.ts';

try {
  process.exitCode = await run(parseFlags(process.argv.slice(2)));
} catch (error) {
  process.exitCode = report(error);
}

/** Prints an error and returns the exit code. */
function report(error: unknown): number {
  // Commander has already printed the help, the version or its own error.
  const isFromParser = error instanceof CommanderError;
  if (isFromParser && error.exitCode === 0) return 0;
  if (!isFromParser) process.stderr.write(`Error: ${error instanceof Error ? error.message : String(error)}\n`);
  if (!isFromParser && !(error instanceof Misuse)) return 1;
  process.stderr.write('Run with --help for usage.\n');
  return 2;
}

async function run(flags: Flags): Promise<number> {
  const settings = {
    imagePrefix: flags.imagePrefix,
    allowedImages: flags.allowedImages ?? [],
    distro: flags.distro,
    release: flags.release,
    pullSecret: flags.pullSecret,
    jobDeadlineSeconds: flags.jobDeadline,
    allowPrivileged: flags.allowPrivileged === true,
  };
  // Each mode is imported on demand, so that it uses no memory in the other mode.
  if (flags.sandbox) {
    const { runInSandbox } = await import('./sandbox-main.ts');
    const { faultNames } = await import('./sandbox/faults/fault-order.ts');
    const faults = flags.fault ?? [];
    if (faults.includes('help')) {
      for (const [name, about] of Object.entries(faultNames)) process.stdout.write(`${name.padEnd(20)} ${about}\n`);
      return 0;
    }
    return runInSandbox({
      kinds,
      settings,
      workers: flags.workers,
      files: flags.file ?? [],
      once: flags.once === true,
      quiet: flags.quiet === true,
      apiPort: flags.apiPort,
      httpPort: flags.httpPort ?? 0,
      speed: flags.speed,
      nodes: flags.nodes,
      faults,
    });
  }
  const { runInCluster } = await import('./runtime/main.ts');
  const web = flags.webPort === 0 ? undefined : await import('./web/access/in-cluster.ts');
  return runInCluster({
    kinds,
    settings,
    identity: `${hostname()}_${process.pid}_${Date.now().toString(36)}`,
    kubeconfig: flags.kubeconfig,
    namespace: flags.namespace,
    ownNamespace: flags.operatorNamespace,
    workers: flags.workers,
    leaderElect: flags.leaderElect,
    ...(web === undefined ? {} : { pages: web.pagesInCluster({ host: flags.webHost, port: flags.webPort }) }),
    httpHost: flags.httpHost,
    httpPort: flags.httpPort ?? 8080,
    logLevel: flags.logLevel,
    logFormat: flags.logFormat ?? (process.stdout.isTTY ? 'text' : 'json'),
  });
}
