/** Undoes the changes that the node agents made to the server. */
import type { KubeClient } from '../../../kube/client.ts';
import { ignoreApiError } from '../../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../../kube/object.ts';
import { asset, shellCommand } from '../../../machines/engine/asset.ts';
import { API_GROUP } from '../../../machines/openstack/operator.ts';
import { hostAccessSELinuxOptions } from '../../../machines/openstack/pods/kolla-pod.ts';
import { shortenGracePeriods, waitUntil, type CommonFlags } from '../installation.ts';
import { findLocalAddress, listUsedStateDirectories, stateDirectories } from './host.ts';

export const hostChanges = `  The node labels ${API_GROUP}/compute and ${API_GROUP}/network
  The directories ${stateDirectories.join(', ')}
  The Open vSwitch bridges, the interfaces hostlocal-* and the iptables chains OPENSTACK-*
`;

const restoreScript = asset(import.meta.url, 'scripts/restore_host.sh');

/** Returns the labels that assign the node to a resource in the namespace. */
export function listRoleLabels({ metadata: { labels = {} } }: KubeObject, namespace: string): string[] {
  return [`${API_GROUP}/compute`, `${API_GROUP}/network`].filter((key) => labels[key]?.startsWith(`${namespace}.`));
}

/** Stops the node agents and the instances, and deletes their state. The operator must have stopped. */
export async function restoreHost(
  client: KubeClient,
  namespace: string,
  nodeName: string,
  flags: CommonFlags,
): Promise<void> {
  const node = await ignoreApiError(client.get(Builtin.Node, { name: nodeName }), 'NotFound');
  if (node === undefined) return;
  console.log(`\nRestoring ${nodeName}`);
  const ref = { namespace, name: 'restore-host' };
  const readJob = () => ignoreApiError(client.get(Builtin.Job, ref), 'NotFound');
  const listAgents = async () => (await client.list(Builtin.DaemonSet, { namespace })).items;
  const agents = await listAgents();
  const isOpenVSwitch = ({ name }: { name: string }): boolean => name === 'openvswitch-vswitchd';
  const template = agents.map(({ spec }) => spec?.template.spec).find((pod) => pod?.containers.some(isOpenVSwitch));
  // Agents that never started left nothing, and the node may be unable to pull their image.
  const isUntouched = findLocalAddress(node) !== undefined && listUsedStateDirectories().length === 0;
  // The suspended Job remembers the image if the command is interrupted.
  if (template !== undefined && !isUntouched && (await readJob()) === undefined) {
    const mounts = [
      { name: 'state', path: '/var/lib', mountPath: '/host/var/lib' },
      { name: 'run', path: '/run', mountPath: '/host/run' },
      { name: 'cgroup', path: '/sys/fs/cgroup', mountPath: '/host/cgroup' },
      { name: 'netns', path: '/run/netns', mountPath: '/run/netns', mountPropagation: 'Bidirectional' },
    ];
    const container = {
      name: ref.name,
      image: template.containers.find(isOpenVSwitch)?.image,
      command: shellCommand(restoreScript, ...stateDirectories),
      securityContext: { privileged: true, runAsUser: 0, seLinuxOptions: hostAccessSELinuxOptions },
      volumeMounts: mounts.map(({ path: _, ...mount }) => mount),
    };
    const spec = {
      nodeName,
      hostPID: true,
      hostNetwork: true,
      automountServiceAccountToken: false,
      restartPolicy: 'Never',
      imagePullSecrets: template.imagePullSecrets,
      tolerations: [{ operator: 'Exists' }],
      containers: [container],
      volumes: mounts.map(({ name, path }) => ({ name, hostPath: { path, type: 'DirectoryOrCreate' } })),
    };
    const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: ref, spec: { suspend: true, template: { spec } } };
    await client.create(Builtin.Job, job);
  }

  for (const agent of agents)
    await ignoreApiError(
      client.delete(Builtin.DaemonSet, refOf(agent), { propagationPolicy: 'Foreground' }),
      'NotFound',
    );
  await waitUntil('the node agents stop', flags, async () => {
    await shortenGracePeriods(client, namespace);
    return (await listAgents()).length === 0;
  });
  if ((await readJob()) !== undefined) {
    await client.mergePatch(Builtin.Job, ref, { spec: { suspend: false } });
    await waitUntil(`Job/${ref.name} succeeds`, flags, async () => {
      const status = (await readJob())?.status;
      if ((status?.failed ?? 0) >= 3 && !status?.succeeded)
        throw new Error(
          `Job/${ref.name} failed. For the cause, run 'kubectl logs -n ${namespace} job/${ref.name}'. The Job tries again. To continue, run this command again.`,
        );
      return status?.succeeded === 1;
    });
  }
  const labels = Object.fromEntries(listRoleLabels(node, namespace).map((key) => [key, null]));
  await client.mergePatch(Builtin.Node, { name: nodeName }, { metadata: { labels } });
}
