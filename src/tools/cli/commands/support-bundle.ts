import { ignoreApiError } from '../../../kube/errors.ts';
import { listLogSources } from '../../../kube/pod-log.ts';
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import { getOperatorOf } from '../../../machines/engine/operator-definition.ts';
import { isRendered, listMaskedFiles, listSecretValues } from '../../plan/differences.ts';
import { Builtin, type KubeObject, type Secret } from '../../../kube/object.ts';
import { Label } from '../../../machines/engine/annotations.ts';
import { redactSecrets } from '../../../runtime/controller/redact-secrets.ts';
import { version } from '../../../runtime/version.ts';
import { listCustomResources } from '../resource-entries.ts';
import { ExitCode, type CommandContext, type CommandDefinition } from '../command.ts';
import { listPaginated } from '../pagination.ts';
import { defaultOperatorNamespace, operatorPodSelector } from '../openstack-installation.ts';
import { getOperatorNamespace } from '../operator-health.ts';
import { MANAGED_BY } from '../../../machines/openstack/operator.ts';
import { formatYaml } from '../../manifests/format.ts';

export const supportBundleCommand: CommandDefinition = {
  name: 'support-bundle',
  summary: 'Print a support bundle for a bug report',
  description:
    'Print the custom resources, workloads, Events, Pod manifests, configuration files and logs of a namespace, and the logs of all operator Pods. Authentication tokens and the values of the ' +
    "namespace's Secrets are redacted.\n\n" +
    'Requires read access to the namespace, including its Secrets. The command reads the Secrets to find the values to redact.',
  examples: { 'Save a support bundle': 'support-bundle -n openstack > bundle.txt' },
  run: printBundle,
};

async function printBundle({ cli, client, namespace = '', kubectlFlags, capture }: CommandContext): Promise<number> {
  const secrets = await Array.fromAsync(listPaginated(client, Builtin.Secret, { namespace, limit: 100 }));
  const secretValues = secrets.flatMap(valuesToRedact);
  const printSection = (command: string, output: string): void => {
    const redacted = redactTokens(redactSecrets(omitCompressed(output.trimEnd()), secretValues));
    cli.print(sanitizeForTerminal(`$ ${command}\n${redacted}\n\n`));
  };
  const printKubectl = async (...args: readonly string[]): Promise<void> =>
    printSection(`kubectl ${args.join(' ')}`, await cli.captureKubectl([...kubectlFlags, ...args]));
  const printPluginCommand = async (...args: readonly string[]): Promise<void> =>
    printSection(`kubectl openstack ${args.join(' ')}`, await capture(...args));
  const printLogs = async (pod: KubeObject, tailLines: number): Promise<void> => {
    const current = listLogSources(pod).filter(({ previous }) => !previous);
    for (const source of [...current, ...listLogSources(pod, 'previous')]) {
      const { previous } = source;
      const lines = await Array.fromAsync(cli.readLog(source, { tailLines, previous })).catch(({ message }: Error) => [
        `Cannot ${message}`,
      ]);
      const flags = `-c ${source.container} --tail=${tailLines}${previous ? ' --previous' : ''}`;
      printSection(`kubectl logs -n ${source.namespace} ${source.pod} ${flags}`, lines.join('\n'));
    }
  };

  cli.print(`# kubectl-openstack ${version}, ${new Date(cli.clock.now()).toISOString()}\n\n`);
  await printKubectl('version');
  await printPluginCommand('status', '-n', namespace, '-o', 'wide');
  await printPluginCommand('why', '-n', namespace);
  await printPluginCommand('history', '-n', namespace, '--since', '2d', '-o', 'wide');
  await printKubectl('get', 'openstack', '-n', namespace, '-o', 'yaml');
  await printKubectl('get', bundledResourceTypes, '-n', namespace, '-o', 'wide');
  await printKubectl('get', 'events', '-n', namespace, '--sort-by=.metadata.creationTimestamp');
  await printKubectl('get', 'nodes', '-o', 'wide');
  const crs = await listCustomResources(client, cli.kinds, namespace);
  for (const operatorNamespace of new Set(
    crs.length === 0 ? [defaultOperatorNamespace] : crs.map(({ kind, cr }) => getOperatorNamespace(kind.operator, cr)),
  )) {
    await printKubectl('get', 'deployments,pods,leases', '-n', operatorNamespace, '-o', 'wide');
    const request = client.list(Builtin.Pod, { namespace: operatorNamespace, labelSelector: operatorPodSelector });
    for (const pod of (await ignoreApiError(request, 'Forbidden'))?.items ?? []) await printLogs(pod, 500);
  }
  const labelSelector = `${Label.managedBy}=${MANAGED_BY}`;
  for await (const pod of listPaginated(client, Builtin.Pod, { namespace, labelSelector, limit: 100 })) {
    const { managedFields: _, ...metadata } = pod.metadata;
    printSection(`kubectl get pod -n ${namespace} ${metadata.name} -o yaml`, formatYaml({ ...pod, metadata }));
    await printLogs(pod, 200);
  }
  const operator = getOperatorOf(cli.kinds);
  const encodedValues = listSecretValues(operator, secrets);
  for (const secret of secrets.filter((each) => isRendered(operator, each)))
    for (const { file, text } of listMaskedFiles(secret, encodedValues))
      printSection(`# ${file} in Secret/${secret.metadata.name}`, text);
  cli.printError(
    `Review the support bundle for sensitive data before you share it. Only authentication tokens and the values of Secrets in namespace ${namespace} are redacted.\n`,
  );
  return ExitCode.success;
}

const bundledResourceTypes =
  'pods,jobs,deployments,statefulsets,daemonsets,persistentvolumeclaims,services,poddisruptionbudgets';

/**
 * Matches the Secret keys whose values are not redacted. User, host and database names are not confidential, and they
 * occur throughout the support bundle.
 */
const nonSecretKeys = /^(username|user|host|database)$/;

function valuesToRedact({ type, data = {} }: KubeObject & Pick<Secret, 'type' | 'data'>): string[] {
  // Skip Helm release Secrets. They contain compressed manifests, which never appear in logs and so need no redaction.
  if (type?.startsWith('helm.sh/') === true) return [];
  return Object.entries(data).flatMap(([key, value]) =>
    nonSecretKeys.test(key) ? [] : [Buffer.from(value, 'base64').toString('utf8')],
  );
}

/** Redacts Keystone Fernet tokens and Kubernetes JWTs, because they are bearer credentials. */
function redactTokens(text: string): string {
  return text.replaceAll(/\b(gAAAAA|eyJ)[\w.-]{20,}=*/g, '***');
}

/** Omits Base64 of gzipped data, such as earlier specs and runs. The Secret values in it could not be redacted. */
function omitCompressed(text: string): string {
  return text.replaceAll(/\bH4sI[A-Za-z0-9+/]{16,}=*/g, '(omitted)');
}
