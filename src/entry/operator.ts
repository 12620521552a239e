/**
 * The entry point of the operator. The sandbox uses a separate entry point, `sandbox.ts`, which keeps its code out
 * of the operator's bundle.
 */
import { join } from 'node:path';
import { operatorConfigFromFlags, parseOperatorFlags, reportFatalError } from './flags.ts';
import { kinds } from '../machines/index.ts';
import { runOperator, type WebUiOptions } from '../runtime/main.ts';

// The bundle is not an ES module, so it cannot use a top-level `await`.
void run()
  .catch(reportFatalError)
  .then((code) => (process.exitCode = code));

async function run(): Promise<number> {
  const flags = parseOperatorFlags(process.argv.slice(2));
  const planEntry = join(import.meta.dirname, process.argv[1]?.endsWith('.ts') === true ? 'plan.ts' : 'plan.js');
  const webUi: WebUiOptions = {
    address: { host: flags.webHost, port: flags.webPort },
    // The web UI is imported on demand, so that it uses no memory until its first request.
    mount: async (...args) =>
      (await import('../tools/web/access/in-cluster.ts')).mountInClusterWebUi(...args, planEntry),
  };
  return runOperator({
    kinds,
    settings: operatorConfigFromFlags(flags),
    kubeconfig: flags.kubeconfig,
    context: flags.context,
    namespace: flags.namespace,
    ownNamespace: flags.operatorNamespace,
    workers: flags.workers,
    leaderElect: flags.leaderElect,
    ...(flags.webPort === 0 ? {} : { webUi }),
    httpHost: flags.httpHost,
    httpPort: flags.httpPort,
    logLevel: flags.logLevel,
    ...(flags.logFormat && { logFormat: flags.logFormat }),
  });
}
