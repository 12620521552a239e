/**
 * The entry point of the operator. The sandbox uses a separate entry point, `sandbox-main.ts`, which keeps its code out
 * of the operator's bundle.
 */
import { hostname } from 'node:os';
import { operatorConfigFromFlags, parseOperatorFlags, reportFatalError, type OperatorFlags } from './flags.ts';
import { kinds } from './machines/index.ts';
import { runOperatorProcess } from './runtime/main.ts';

try {
  process.exitCode = await run(parseOperatorFlags(process.argv.slice(2)));
} catch (error) {
  process.exitCode = reportFatalError(error);
}

async function run(flags: OperatorFlags): Promise<number> {
  // The web UI is imported on demand, so that it uses no memory when it is disabled.
  const web = flags.webPort === 0 ? undefined : await import('./web/access/in-cluster.ts');
  return runOperatorProcess({
    kinds,
    settings: operatorConfigFromFlags(flags),
    identity: `${hostname()}_${process.pid}_${Date.now().toString(36)}`,
    kubeconfig: flags.kubeconfig,
    namespace: flags.namespace,
    ownNamespace: flags.operatorNamespace,
    workers: flags.workers,
    leaderElect: flags.leaderElect,
    ...(web === undefined ? {} : { webUi: web.createInClusterWebUi({ host: flags.webHost, port: flags.webPort }) }),
    httpHost: flags.httpHost,
    httpPort: flags.httpPort,
    logLevel: flags.logLevel,
    logFormat: flags.logFormat ?? (process.stdout.isTTY ? 'text' : 'json'),
  });
}
