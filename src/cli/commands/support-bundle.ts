import { Builtin, type KubeObject } from '../../kube/object.ts';
import { Label, MANAGED_BY } from '../../machines/engine/annotations.ts';
import { withoutSecrets } from '../../runtime/loop/secret-text.ts';
import { version } from '../../version.ts';
import { readCloud } from '../cloud.ts';
import { ExitCode, type CommandContext, type CommandDefinition } from '../command.ts';
import { pageByPage } from '../held.ts';
import { home, homeOf } from '../operator.ts';

export const supportBundleCommand: CommandDefinition = {
  name: 'support-bundle',
  summary: 'Print a support bundle for a bug report',
  description:
    'Print the custom resources, workloads, Events and Pod logs of a namespace, and the logs of the operator. Tokens and the values of the ' +
    "namespace's Secrets are redacted.\n\n" +
    'Requires read access to the namespace. This includes its Secrets, because the command must know which values to redact.',
  examples: { 'Save a support bundle': 'support-bundle -n openstack > bundle.txt' },
  run: printBundle,
};

async function printBundle({ cli, client, namespace = '', kubectlFlags, capture }: CommandContext): Promise<number> {
  const values = (await Array.fromAsync(pageByPage(client, Builtin.Secret, { namespace, limit: 100 }))).flatMap(
    valuesIn,
  );
  const print = (command: string, answer: string): void =>
    cli.print(`$ ${command}\n${withoutTokens(withoutSecrets(answer.trimEnd(), values))}\n\n`);
  const kubectl = async (...args: readonly string[]): Promise<void> =>
    print(`kubectl ${args.join(' ')}`, await cli.answerOf([...kubectlFlags, ...args]));
  const own = async (...args: readonly string[]): Promise<void> =>
    print(`kubectl openstack ${args.join(' ')}`, await capture(...args));

  cli.print(`# kubectl-openstack ${version}, ${new Date(cli.clock.now()).toISOString()}\n\n`);
  await kubectl('version');
  await own('status', '-n', namespace, '-o', 'wide');
  await own('why', '-n', namespace);
  await own('history', '-n', namespace, '--since', '2d', '-o', 'wide');
  await kubectl('get', 'openstack', '-n', namespace, '-o', 'yaml');
  await kubectl('get', objects, '-n', namespace, '-o', 'wide');
  await kubectl('get', 'events', '-n', namespace, '--sort-by=.metadata.creationTimestamp');
  await kubectl('get', 'nodes', '-o', 'wide');
  const crs = await readCloud(client, cli.kinds, namespace);
  for (const place of new Set(crs.length === 0 ? [home] : crs.map(({ cr }) => homeOf(cr)))) {
    await kubectl('get', 'deployments,pods', '-n', place, '-o', 'wide');
    await kubectl('logs', '-n', place, `deployment/${home}`, '--tail=500');
  }
  const labelSelector = `${Label.managedBy}=${MANAGED_BY}`;
  for await (const pod of pageByPage(client, Builtin.Pod, { namespace, labelSelector, limit: 100 })) {
    const logs = ['logs', '-n', namespace, pod.metadata.name, '--all-containers', '--tail=200'];
    await kubectl(...logs);
    if (hasRestarted(pod)) await kubectl(...logs, '--previous');
  }
  cli.complain(
    `Review the bundle before you share it. Only tokens and the values of Secrets in namespace ${namespace} are redacted.\n`,
  );
  return ExitCode.success;
}

const objects = 'pods,jobs,deployments,statefulsets,daemonsets,persistentvolumeclaims,services,poddisruptionbudgets';

/** Names are in all that is said; they are no secrets, and nothing could be read without them. */
const names = /^(username|user|host|database)$/;

function valuesIn({ type, data = {} }: KubeObject & { type?: string; data?: Record<string, string> }): string[] {
  // Helm keeps what it has installed there, packed: no log has it.
  if (type?.startsWith('helm.sh/') === true) return [];
  return Object.entries(data).flatMap(([key, value]) =>
    names.test(key) ? [] : [Buffer.from(value, 'base64').toString('utf8')],
  );
}

/** Keystone's tokens, and those of Kubernetes: whoever has one is let in. */
function withoutTokens(text: string): string {
  return text.replaceAll(/\b(gAAAAA|eyJ)[\w.-]{20,}=*/g, '***');
}

function hasRestarted(pod: KubeObject): boolean {
  const { containerStatuses = [] } = (pod['status'] ?? {}) as { containerStatuses?: { restartCount?: number }[] };
  return containerStatuses.some(({ restartCount = 0 }) => restartCount > 0);
}
