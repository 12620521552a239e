/** Checks the tuning, the node selector and the additional metadata of the running cloud. */
import { execFile } from 'node:child_process';
import { delimiter } from 'node:path';
import { promisify } from 'node:util';
import type { V1PodSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import { cloudName, namespace } from '../guest/cloud.ts';
import { patchCloud } from '../services/cloud.ts';
import { commandsUnderHeadings } from '../support/docs-shell.ts';
import { kubectl, listObjects, readClusterInfo, waitFor } from '../support/kubectl.ts';
import { cloudSpec } from './spec.ts';

const managed = 'app.kubernetes.io/managed-by=openstack-operator';

async function runDocumentedCommand(command: string): Promise<string> {
  const { bin, kubeconfig } = readClusterInfo();
  const env = { ...process.env, PATH: [bin, process.env['PATH']].join(delimiter), KUBECONFIG: kubeconfig };
  return (await promisify(execFile)('bash', ['-c', command.replace('-n openstack', `-n ${namespace}`)], { env }))
    .stdout;
}

describe('Tuning and placement', () => {
  it('the servers run with the derived and the configured settings', async () => {
    const commands = commandsUnderHeadings('docs/configure/tuning.md', 'Verify the settings');
    const [mariadb, rabbitmq, ovn] = await Promise.all(commands.map(runDocumentedCommand));
    expect(mariadb).toBe(`${256 * 2 ** 20}\t${64 * 2 ** 20}\n`);
    expect(rabbitmq).toContain(`{${Math.floor(0.6 * 2 ** 30)},{ok,3600000}}`);
    expect(ovn).toContain('"inactivity-probe": 30000');
    const query = ['ovs-vsctl', 'get', 'Open_vSwitch', '.', 'external_ids:ovn-remote-probe-interval'];
    const target = ['-n', namespace, `daemonset/${cloudName}-ovn-ovs`, '-c', 'openvswitch-db-server'];
    expect(await kubectl(['exec', ...target, '--', ...query])).toContain('"30000"');
  });

  it('all Pods have the label, and all except those on compute nodes have the node selector', async () => {
    const pods = await listObjects(namespace, 'pods', '-l', managed);
    expect(pods.length).toBeGreaterThan(10);
    for (const { metadata, spec } of pods) {
      const isOnComputeNode =
        metadata.ownerReferences?.[0]?.kind === 'DaemonSet' || metadata.name.includes('-drain-guard-');
      expect(metadata.labels, metadata.name).toMatchObject(cloudSpec.podLabels);
      expect('kubernetes.io/os' in ((spec as V1PodSpec).nodeSelector ?? {}), metadata.name).toBe(!isOnComputeNode);
    }
  });

  it('adds a label to all Services and removes it', async () => {
    const isEmpty = (selector: string) => async () =>
      (await listObjects(namespace, 'services', '-l', `${managed},${selector}`)).length === 0;
    await patchCloud({ serviceLabels: { team: 'cloud' } });
    await waitFor('all Services to have the label', 60, isEmpty('!team'));
    await patchCloud({ serviceLabels: null });
    await waitFor('the label to be removed', 60, isEmpty('team'));
  });
});
