import { kinds } from '../../../src/machines/index.ts';
import { kubectl, listObjects } from './kubectl.ts';

const resources = kinds.map(({ type }) => type.plural).join(',');

/**
 * Collects diagnostics after a failure: the objects and Events of the namespaces, the logs of unhealthy Pods, the
 * last errors that the other Pods logged, and the operator logs.
 */
export async function dumpClusterState(namespaces: readonly string[]): Promise<string> {
  const parts: string[] = [];
  const addKubectlOutput = async (...args: string[]): Promise<void> => {
    const output = await kubectl(args).catch((error: Error) => error.message);
    parts.push(`--- kubectl ${args.join(' ')}\n${output}`);
  };
  for (const namespace of namespaces) {
    await addKubectlOutput('get', '-n', namespace, `all,pvc,secrets,${resources}`, '-o', 'wide');
    await addKubectlOutput('describe', '-n', namespace, resources);
    await addKubectlOutput('get', 'events', '-n', namespace, '--sort-by=.metadata.creationTimestamp');
    for (const pod of await listObjects(namespace, 'pods').catch(() => [])) {
      const { name } = pod.metadata;
      if (isPodHealthy(pod['status'] as PodStatus)) {
        const log = await kubectl(['logs', '-n', namespace, name, '--all-containers', '--tail=500']).catch(() => '');
        const errors = log.split('\n').filter((line) => line.includes(' ERROR '));
        if (errors.length > 0) parts.push([`--- last errors of Pod/${name}`, ...errors.slice(-20)].join('\n'));
        continue;
      }
      await addKubectlOutput('describe', '-n', namespace, 'pod', name);
      await addKubectlOutput('logs', '-n', namespace, name, '--all-containers', '--tail=60');
      await addKubectlOutput('logs', '-n', namespace, name, '--all-containers', '--tail=60', '--previous');
    }
  }
  const operator = 'openstack-operator';
  await addKubectlOutput('get', '-n', operator, 'pods,lease,events');
  await addKubectlOutput('logs', '-n', operator, '-l', `app.kubernetes.io/name=${operator}`, '--prefix', '--tail=120');
  return parts.join('\n');
}

interface PodStatus {
  phase?: string;
  containerStatuses?: { ready: boolean; restartCount: number }[];
}

function isPodHealthy({ phase, containerStatuses = [] }: PodStatus): boolean {
  if (phase === 'Succeeded') return true;
  return phase === 'Running' && containerStatuses.every(({ ready, restartCount }) => ready && restartCount === 0);
}
