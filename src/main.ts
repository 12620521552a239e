import { hostname } from 'node:os';
import { CommanderError } from 'commander';
import { parseOperatorFlags, type OperatorFlags } from './flags.ts';
import { kinds } from './machines/index.ts';
import { UsageError } from './usage-error.ts';

try {
  process.exitCode = await run(parseOperatorFlags(process.argv.slice(2)));
} catch (error) {
  process.exitCode = reportError(error);
}

/** Prints an error and returns the exit code. */
function reportError(error: unknown): number {
  // Commander has already printed the help, the version or its own error.
  const isFromParser = error instanceof CommanderError;
  if (isFromParser && error.exitCode === 0) return 0;
  if (!isFromParser) process.stderr.write(`Error: ${error instanceof Error ? error.message : String(error)}\n`);
  if (!isFromParser && !(error instanceof UsageError)) return 1;
  process.stderr.write('Run with --help for usage.\n');
  return 2;
}

async function run(flags: OperatorFlags): Promise<number> {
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
    const { faultDescriptions } = await import('./sandbox/faults/fault-spec.ts');
    const faults = flags.fault ?? [];
    if (faults.includes('help')) {
      for (const [name, description] of Object.entries(faultDescriptions))
        process.stdout.write(`${name.padEnd(20)} ${description}\n`);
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
  const { runOperatorProcess } = await import('./runtime/main.ts');
  const web = flags.webPort === 0 ? undefined : await import('./web/access/in-cluster.ts');
  return runOperatorProcess({
    kinds,
    settings,
    identity: `${hostname()}_${process.pid}_${Date.now().toString(36)}`,
    kubeconfig: flags.kubeconfig,
    namespace: flags.namespace,
    ownNamespace: flags.operatorNamespace,
    workers: flags.workers,
    leaderElect: flags.leaderElect,
    ...(web === undefined ? {} : { webUi: web.createInClusterWebUi({ host: flags.webHost, port: flags.webPort }) }),
    httpHost: flags.httpHost,
    httpPort: flags.httpPort ?? 8080,
    logLevel: flags.logLevel,
    logFormat: flags.logFormat ?? (process.stdout.isTTY ? 'text' : 'json'),
  });
}
