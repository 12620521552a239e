import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusteredSpecByKind } from '../../support/clustered-specs.ts';
import { installOperator, createRestrictedNamespace, runSqlAsRoot } from '../support/cluster.ts';
import { applyObject, getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { certificateIDsByKey } from '../../../src/runtime/cache/certificates.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';

/**
 * Tests CA changes of Galera, RabbitMQ and OVN clusters on one node. The cluster members use these
 * certificates to authenticate each other.
 */

const namespace = 'cluster-certificates';

const exec = (pod: string, ...command: string[]) => kubectl(['exec', '-n', namespace, pod, '--', ...command]);

/** The clusters under test. Each `connected` function counts one member and the peers that it is connected to. */
const clusters = [
  {
    kind: 'MariaDB',
    name: 'm',
    set: 'm',
    connected: async (pod: string) =>
      Number((await runSqlAsRoot(namespace, pod, "SHOW STATUS LIKE 'wsrep_cluster_size'")).split('\t')[1]),
  },
  {
    kind: 'RabbitMQ',
    name: 'q',
    set: 'q',
    connected: async (pod: string) => {
      const status = await exec(pod, '/usr/lib/rabbitmq/bin/rabbitmqctl', '-q', 'cluster_status', '--formatter=json');
      return (JSON.parse(status) as { running_nodes: string[] }).running_nodes.length;
    },
  },
  {
    kind: 'OVNNetwork',
    name: 'o',
    set: 'o-nb-db',
    connected: async (pod: string) => {
      const status = await exec(pod, 'ovs-appctl', '-t', '/run/ovn/ovnnb_db.ctl', 'cluster/status', 'OVN_Northbound');
      // Count the member itself and its established outgoing connections. The pattern skips connections that are not
      // established, which OVN prints in parentheses.
      return 1 + (/^Connections:.*$/m.exec(status)?.[0].match(/ ->\w+/g)?.length ?? 0);
    },
  },
];

beforeAll(async () => {
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  await installOperator();
  await createRestrictedNamespace(namespace);
});
afterAll(() => kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(120)]));

describe.concurrent.each(clusters)('$kind', ({ kind, name, set, connected }) => {
  const members = [0, 1, 2].map((ordinal) => `${set}-${ordinal}`);
  const secret = `${name}-transport`;

  async function readSecretKey(secretName: string, key: string): Promise<string> {
    return atob(
      ((await getObject(namespace, 'secret', secretName))?.['data'] as Record<string, string> | undefined)?.[key] ?? '',
    );
  }

  async function memberPods() {
    return (await listObjects(namespace, 'pods')).filter(({ metadata }) => members.includes(metadata.name));
  }

  /**
   * Waits until the resource is Ready with a leaf certificate other than `before`. All cluster members must trust only
   * the current CA.
   */
  async function waitForConvergence(step: string, before: string): Promise<void> {
    const start = Date.now();
    const isDone = async (): Promise<boolean> => {
      const [leaf, bundle, ca] = await Promise.all([
        readSecretKey(secret, 'tls.crt'),
        readSecretKey(secret, 'ca.crt'),
        readSecretKey(`${secret}-ca`, 'tls.crt'),
      ]);
      if (leaf === '' || leaf === before || bundle !== ca) return false;
      const workload = await getObject(namespace, 'statefulset', set);
      const { updatedReplicas, readyReplicas, observedGeneration } = (workload?.['status'] ?? {}) as Record<
        string,
        number
      >;
      const caID = String(certificateIDsByKey({ ca: btoa(ca) }, ['ca'])?.['ca']);
      const lists = (await memberPods()).map(({ metadata }) => metadata.annotations?.[Annotation.certificates] ?? '');
      // The number of CAs that each Pod must list. Every cluster has a CA for traffic between members. MariaDB and
      // RabbitMQ have a second CA for their server certificate.
      const caCount = kind === 'OVNNetwork' ? 1 : 2;
      const isCurrent = lists.every((ids) => ids.includes(caID) && ids.split('ca:').length - 1 === caCount);
      return (
        isCurrent &&
        observedGeneration === workload?.metadata.generation &&
        updatedReplicas === 3 &&
        readyReplicas === 3
      );
    };
    await waitFor(`${kind}: ${step}`, 900, isDone, 5000);
    await kubectl(['wait', '-n', namespace, `${kind}/${name}`, '--for=condition=Ready', kubectlTimeoutFlag(300)]);
    for (const pod of members)
      await waitFor(`${pod} to be connected to all members`, 120, async () => (await connected(pod)) === 3, 2000);
    console.log(`  ${kind}: ${step} after ${Math.round((Date.now() - start) / 1000)} s`);
  }

  async function expectMembersReplaced(step: string, action: () => Promise<unknown>): Promise<void> {
    const leaf = await readSecretKey(secret, 'tls.crt');
    const uids = (await memberPods()).map(({ metadata }) => metadata.uid);
    await action();
    await waitForConvergence(step, leaf);
    expect((await memberPods()).filter(({ metadata }) => uids.includes(metadata.uid))).toEqual([]);
  }

  const rotate = (target: string) =>
    kubectl(['annotate', '-n', namespace, kind, name, '--overwrite', `${Annotation.rotate}=${target}=${Date.now()}`]);

  it('starts, rolls over its CA and recovers from the loss of both', async () => {
    const spec = { ...clusteredSpecByKind[kind]?.(3), spread: 'Preferred' };
    await applyObject({ apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name, namespace }, spec });
    await waitForConvergence('started', '');
    await expectMembersReplaced('rolled over the CA', () => rotate('transport-ca'));
    // Delete both the certificate and its CA. Restarted members then cannot connect to the remaining ones.
    await expectMembersReplaced('recovered from the loss of both Secrets', () =>
      kubectl(['delete', '-n', namespace, 'secret', `${secret}-ca`, secret]),
    );
  }, 2_400_000);
});
