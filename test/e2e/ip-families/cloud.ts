/** The tests that apply to each cluster whose primary IP family is IPv6. */
import { expect, it, onTestFinished } from 'vitest';
import { runSqlAsRoot, waitForCondition } from '../support/cluster.ts';
import { applyObject, kubectl, kubectlTimeoutFlag, listObjects } from '../support/kubectl.ts';
import {
  controlPlaneName as name,
  controlPlaneNamespace as namespace,
  expectedVerifyResults,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';

const exec = (target: string, ...command: string[]) => kubectl(['exec', '-n', namespace, target, '--', ...command]);

/** Uses the Pod's own client certificate, but not the cache client under test. */
const printHits = `import socket, ssl, sys
context = ssl.create_default_context(cafile="/etc/memcached-client/memcached-ca.crt")
context.verify_flags &= ~ssl.VERIFY_X509_STRICT
context.load_cert_chain("/etc/memcached-client/memcached-tls.crt", "/etc/memcached-client/memcached-tls.key")
connection = context.wrap_socket(socket.create_connection((sys.argv[1], sys.argv[2])), server_hostname=sys.argv[1])
connection.sendall(b"stats\\r\\n")
print(next(int(line.split()[2]) for line in connection.makefile("rb") if b" get_hits " in line))`;

async function countCacheHits(client: string, port: number): Promise<number> {
  const server = [`${name}-memcached.${namespace}.svc`, String(port)];
  return Number(await exec(`deployment/${name}-${client}`, 'python3', '-I', '-c', printHits, ...server));
}

/** Registers the tests of a deployed control plane. `families` lists the IP families that each Pod must have. */
export function registerControlPlaneTests(families: readonly string[]): void {
  it(`runs Pods with the IP families ${families.join(' and ')}`, async () => {
    const pods = await listObjects(namespace, 'pods', '--field-selector=status.phase=Running');
    const found = pods
      .flatMap(({ status }) => (status as { podIPs?: { ip: string }[] }).podIPs?.map(({ ip }) => ip).join() ?? [])
      .map((addresses) => addresses.replace(/[\da-f]*:[\da-f:]+/, 'IPv6').replace(/(\d+\.){3}\d+/, 'IPv4'));
    expect(new Set(found)).toEqual(new Set([families.join()]));
  });

  it('passes verify with cache hits in Keystone and in the token middleware', async () => {
    const countHits = () => Promise.all([countCacheHits('keystone-api', 11_213), countCacheHits('nova-api', 11_212)]);
    const [keystone, middleware] = await countHits();
    expect(await runVerifyCommand()).toEqual(expectedVerifyResults);
    const after = await countHits();
    expect(after[0]).toBeGreaterThan(keystone);
    expect(after[1]).toBeGreaterThan(middleware);
  });

  it('lets the CLI of a single RabbitMQ server connect, as the liveness probe does', async () => {
    expect(await exec(`${name}-rabbitmq-0`, 'rabbitmq-diagnostics', 'ping')).toContain('Ping succeeded');
  });
}

/** Runs a resource until the end of the test. All clusters together would overload a small host. */
async function deployCluster(kind: string, resource: string, spec: object): Promise<void> {
  await applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind,
    metadata: { name: resource, namespace },
    spec: { ...spec, spread: 'Preferred' },
  });
  await waitForCondition(namespace, `${kind}/${resource}`, 'Ready', 240);
  onTestFinished(async () => {
    await kubectl(['delete', '-n', namespace, kind, resource, kubectlTimeoutFlag(120)]);
  });
}

export function registerClusterTests(): void {
  it('forms a Galera cluster, which clients reach through HAProxy', async () => {
    await deployCluster('MariaDB', 'm', { galeraEnabled: true, replicas: 3 });
    const query = "SHOW STATUS LIKE 'wsrep_cluster_size'";
    expect(await runSqlAsRoot(namespace, 'm-2', query)).toBe('wsrep_cluster_size\t3\n');
    const client = ['mariadb', '--defaults-file=/etc/mariadb/admin.cnf', '--ssl', '--skip-ssl-verify-server-cert'];
    expect(await exec('m-2', ...client, '--skip-column-names', '--execute=SELECT USER()')).toMatch(/^root@fd00:/);
  });

  it('forms a RabbitMQ cluster', async () => {
    await deployCluster('RabbitMQ', 'q', { clusterEnabled: true, replicas: 3 });
    const status = await exec('q-2', '/usr/lib/rabbitmq/bin/rabbitmqctl', '-q', 'cluster_status', '--formatter=json');
    expect(JSON.parse(status)).toHaveProperty('running_nodes.length', 3);
  });

  it('forms the Raft clusters of OVN', async () => {
    await deployCluster('OVNNetwork', 'o', {
      enableRaftClustering: true,
      northboundDBReplicas: 3,
      southboundDBReplicas: 3,
    });
    for (const [id, database] of Object.entries({ nb: 'OVN_Northbound', sb: 'OVN_Southbound' })) {
      const status = await exec(
        `o-${id}-db-2`,
        'ovs-appctl',
        '-t',
        `/run/ovn/ovn${id}_db.ctl`,
        'cluster/status',
        database,
      );
      expect(status).toContain('Status: cluster member');
      expect(status.match(/ at ssl:/g)).toHaveLength(3);
    }
  });
}
