import type { KubeClient } from '../../kube/client.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { Label, MANAGED_BY } from '../../machines/engine/annotations.ts';
import { withoutSecrets } from '../../runtime/loop/secret-text.ts';
import { version } from '../../version.ts';
import type { Cli } from '../cli.ts';
import { readCloud } from '../cloud.ts';
import { pageByPage } from '../held.ts';
import { home, homeOf } from '../operator.ts';

interface Bundle {
  readonly cli: Cli;
  readonly client: KubeClient;
  readonly namespace: string;
  /** By which kubectl finds the same cluster. */
  readonly where: readonly string[];
  /** What this program says to a command of its own. */
  readonly say: (...args: readonly string[]) => Promise<string>;
}

/**
 * For a bug report: what one would ask next, each command with its answer, without anything that a Secret of the namespace
 * holds, in whatever writing. Reads only. Throws `Forbidden` where the Secrets may not be read: nobody could strike them out.
 */
export async function bundle({ cli, client, namespace, where, say }: Bundle): Promise<number> {
  const values = (await Array.fromAsync(pageByPage(client, Builtin.Secret, { namespace, limit: 100 }))).flatMap(
    valuesIn,
  );
  const print = (command: string, answer: string): void =>
    cli.print(`$ ${command}\n${withoutTokens(withoutSecrets(answer.trimEnd(), values))}\n\n`);
  const kubectl = async (...args: readonly string[]): Promise<void> =>
    print(`kubectl ${args.join(' ')}`, await cli.answerOf([...where, ...args]));
  const own = async (...args: readonly string[]): Promise<void> =>
    print(`kubectl openstack ${args.join(' ')}`, await say(...args));

  cli.print(`# kubectl-openstack ${version}, ${new Date(cli.clock.now()).toISOString()}\n\n`);
  await kubectl('version');
  await own('status', '-n', namespace);
  await own('why', '-n', namespace);
  await own('history', '-n', namespace, '--since', '2d');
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
  cli.complain(`read it before you send it: what Secrets of ${namespace} hold is struck out, and nothing else is\n`);
  return 0;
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
