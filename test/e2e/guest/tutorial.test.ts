/**
 * Runs the commands of the tutorial on the reference cloud, and then breaks the path to its instances. The host is the
 * control node and the gateway.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { useSampledTree } from '../../compatibility/baseline.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { RealCeph } from '../../support/real-ceph.ts';
import { waitForDaemonSetReady } from '../support/cluster.ts';
import { createDocsShell, readDocumentedSession, type DocsShell } from '../support/docs-shell.ts';
import { dumpClusterState } from '../support/dump.ts';
import { gatewayCaFile } from '../support/gateway.ts';
import {
  applyObject,
  getObject,
  kubectl,
  kubectlTimeoutFlag,
  listObjects,
  readClusterInfo,
  waitFor,
} from '../support/kubectl.ts';
import { parseVerifySteps } from '../support/minimal-control-plane.ts';
import { runClusterScript } from '../support/node.ts';
import { installChart, referenceDomain } from '../support/reference-cloud.ts';
import {
  connectOutsideToVlan,
  guestFilesImage,
  loadGuestImages,
  openstack,
  outside,
  powerOn,
  runInOpenVSwitch,
} from './cloud.ts';

const tree = useSampledTree();
const tutorial = join(tree, 'docs/tutorials/deploy-a-cloud.md');
const namespace = 'openstack';
const [controlNode, computeNode] = ['node1', 'node2'];
const [controlLabel = '', networkLabel = '', computeLabel = ''] =
  readFileSync(tutorial, 'utf8').match(/(?<=^\| `)[^`]+/gm) ?? [];
let shell: DocsShell;

beforeAll(async () => {
  if ((await getObject(namespace, 'node', computeNode)) === undefined) loadGuestImages(computeNode);
  powerOn(computeNode);
  runClusterScript('physical-network.sh', '1');
  runClusterScript('policies.sh');
  runClusterScript('gateway.sh', referenceDomain);
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  // Host-network Pods need a route to the Services, and an isolated host has no default route.
  execFileSync('ip', ['route', 'replace', '10.96.0.0/16', 'dev', 'oso0']);
  installChart('.', ['clouds.allowPrivileged=true', 'cpuRequest=400m']);
  await kubectl(['label', 'node', '--overwrite', controlNode, controlLabel, networkLabel]);
  await kubectl(['label', 'node', '--overwrite', computeNode, networkLabel, computeLabel]);

  const ceph = new RealCeph();
  const clientFolder = dirname(runClusterScript('python.sh', 'test/e2e/gateway/requirements.txt'));
  shell = await createDocsShell(
    {
      'kubectl-openstack': `exec ${join(process.cwd(), 'bin/kubectl-openstack')} "$@"`,
      ceph: `exec /usr/bin/ceph --conf ${ceph.control('up')} "$@"`,
      openstack: `OS_CACERT=${gatewayCaFile} exec ip netns exec oso-external ${clientFolder}/openstack "$@"`,
      ssh: 'exec ip netns exec oso-outside /usr/bin/ssh -o UserKnownHostsFile=/dev/null "$@"',
    },
    tree,
  );
  adaptSample(ceph, await serveGuestImage());
});
afterAll(() => shell?.close());
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));

it('leads from labeled nodes to a command over SSH, with the documented output', { timeout: 3_600_000 }, async () => {
  const session = readDocumentedSession(tutorial);
  expect(session.length).toBeLessThanOrEqual(12);
  let [output, address] = ['', ''];
  for (const { command, lines } of session) {
    if (command.includes(' verify ')) await connectExternalVlan();
    if (command.startsWith('ssh ')) address = output.trim();
    output = await (command.startsWith('ssh ') ? logIn(command, address) : shell.run(command));
    console.log(output);
    if (command.includes(' create namespace ')) await allowImageMirror();
    expect.soft(output.split(/\r?\n/).map(generalize), command).toEqual(expect.arrayContaining(lines.map(generalize)));
  }
  expect(output).toMatch(/^first$/m);
  // The test guest has no passwords, so give it one and run the template's user data again.
  const script = "echo 'cirros:$1$salt$hash:1:0:::' >/etc/shadow; sh /tmp/user-data; cat /etc/shadow";
  const login = `ssh -i demo.key -o StrictHostKeyChecking=no root@${address}`;
  expect(await shell.run(`${login} <<'END'\n${script}\nEND`)).toContain('cirros:*:1:0:::');
  await shell.run('openstack --os-cloud demo stack delete --yes --wait first');
});

it('verify --ssh names the external network if the switch has another VLAN', async () => {
  const setVlan = (id: number) => runInOpenVSwitch(computeNode, `ovs-vsctl set Port access tag=${id}`, namespace);
  onTestFinished(async () => {
    await setVlan(100);
  });
  await setVlan(101);
  expect(await findFailedHop()).toMatchObject({ step: 'external', message: expect.stringContaining('VLAN 100') });
});

it('verify --ssh leaves nothing behind if its Pod is deleted while the instance boots', async () => {
  const lists = ['project', 'user', 'network', 'port', 'router', 'floating ip', 'security group'].map(
    (type) => `${type} list`,
  );
  const commands = [...lists, 'server list --all-projects', 'flavor list --all'];
  const script = commands.map((list) => `openstack ${list} -f value -c ID`).join('\n');
  const listIDs = async () => (await openstack(script, namespace)).split('\n').toSorted();
  const before = await listIDs();
  const { exited } = startVerify();
  const running = ['-l', 'app.kubernetes.io/name=openstack-verify', '--field-selector=status.phase=Running'];
  const findPod = async () => {
    const name = (await listObjects(namespace, 'pods', ...running))[0]?.metadata.name;
    return name !== undefined && (await kubectl(['logs', '-n', namespace, name])).includes('"schedule"') && name;
  };
  await kubectl(['delete', 'pod', '-n', namespace, await waitFor('the instance to be scheduled', 90, findPod, 1000)]);
  expect((await exited).code).toBe(1);
  expect(await listIDs()).toEqual(before);
});

it('verify --ssh names the metadata service if its agent is stopped', async () => {
  const agents = 'cloud-neutron-metadata-agent';
  const setNodeSelector = (stopped: string | null) => {
    const patch = { spec: { template: { spec: { nodeSelector: { stopped } } } } };
    return kubectl(['patch', '-n', namespace, `daemonset/${agents}`, '-p', JSON.stringify(patch)]);
  };
  onTestFinished(async () => {
    await setNodeSelector(null);
    await kubectl(['rollout', 'status', '-n', namespace, `daemonset/${agents}`, kubectlTimeoutFlag(90)]);
    await shell.run(`kubectl openstack resume -n ${namespace} neutron/cloud-neutron`);
  }, 600_000);
  await shell.run(`kubectl openstack pause -n ${namespace} neutron/cloud-neutron`);
  await setNodeSelector('true');
  await waitForNoPod(agents);
  expect(await findFailedHop()).toMatchObject({ step: 'metadata', message: expect.stringContaining(computeNode) });
});

it('verify --ssh names the gateway if no node is a gateway', async () => {
  const controllers = 'cloud-ovn-controller-gateways';
  onTestFinished(async () => {
    await kubectl(['label', 'node', '--overwrite', controlNode, networkLabel]);
    await waitForDaemonSetReady(namespace, controllers);
  }, 900_000);
  await kubectl(['label', 'node', '--overwrite', controlNode, networkLabel.replace(/=.*/, '-')]);
  await waitForNoPod(controllers);
  expect(await findFailedHop()).toMatchObject({ step: 'gateway' });
});

/** Replaces the parts of an output line that differ between runs or between the test and a real site. */
function generalize(line: string): string {
  return line
    .replaceAll(/(openstack-verify)-[-\w]+/g, '$1')
    .replaceAll(/Linux \S+/g, 'Linux')
    .replaceAll(/ *\d+/g, '0');
}

/** Changes only the addresses and interfaces, the image, `virtType` and the availability. */
function adaptSample(ceph: RealCeph, image: { sourceURL: string; checksum: string }): void {
  const path = join(shell.checkout, 'samples/controlplane-production.yaml');
  const text = readFileSync(path, 'utf8').replaceAll('eth1', 'trunk0').replaceAll('eth2', 'tunnel0');
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  const [{ spec }, , inventory] = objects;
  Object.assign(spec, { availability: undefined, ceph: ceph.spec, networkPolicy: { nodeCIDRs: ['10.89.0.0/24'] } });
  spec.nova.virtType = 'qemu';
  Object.assign(inventory.spec.images[0], image, { diskFormat: 'raw' });
  writeFileSync(path, objects.map((object) => JSON.stringify(object)).join('\n---\n'));
}

/** Starts a web server for the disk of the test guest. */
async function serveGuestImage(): Promise<{ sourceURL: string; checksum: string }> {
  const server = ['python3', '-m', 'http.server', '--directory=/usr/share/guest'];
  if ((await getObject('default', 'pod', 'mirror')) === undefined)
    await kubectl(['run', 'mirror', `--image=${guestFilesImage}`, '--command', '--', ...server]);
  await kubectl(['wait', 'pod/mirror', '--for=condition=Ready', kubectlTimeoutFlag(60)]);
  const address = await kubectl(['get', 'pod/mirror', '-o', 'jsonpath={.status.podIP}']);
  const [hash] = (await kubectl(['exec', 'mirror', '--', 'sha256sum', '/usr/share/guest/disk'])).split(' ');
  return { sourceURL: `http://${address}:8000/disk`, checksum: `sha256:${hash}` };
}

/** The inventory can download only from public addresses by default. */
function allowImageMirror(): Promise<string> {
  const podSelector = { matchLabels: { 'app.kubernetes.io/name': 'openstackinventory' } };
  return applyObject({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'image-mirror', namespace },
    spec: { podSelector, policyTypes: ['Egress'], egress: [{ ports: [{ port: 8000 }] }] },
  });
}

/** Makes the outside the router of the sample's VLAN, and connects that router to the network of the Pods. */
async function connectExternalVlan(): Promise<void> {
  await connectOutsideToVlan(100, '198.51.100.1/24', computeNode, namespace);
  const onHost = `ip link add oso-router up type veth peer name pods netns oso-outside
    ip address add 10.93.0.2/30 dev oso-router; ip route add 198.51.100.0/24 via 10.93.0.1`;
  execFileSync('bash', ['-ec', onHost]);
  await outside(`ip link set pods up; ip address add 10.93.0.1/30 dev pods; ip route add default via 10.93.0.2
    sysctl -qw net.ipv4.ip_forward=1`);
}

/** Runs the `ssh` command until the instance has booted. The test guest has only the user root. */
function logIn(command: string, address: string): Promise<string> {
  const attempt = () => shell.run(command.replace(/cirros@\S+/, `root@${address}`)).catch(() => undefined);
  return waitFor('the instance to accept the key', 120, attempt, 3000);
}

async function waitForNoPod(daemonSet: string): Promise<void> {
  const isGone = async () => !(await kubectl(['get', 'pods', '-n', namespace, '-o', 'name'])).includes(daemonSet);
  await waitFor(`the Pods of DaemonSet/${daemonSet} to terminate`, 90, isGone, 2000);
}

const startVerify = () =>
  spawnKubectlPlugin(readClusterInfo().kubeconfig, 'verify', '-n', namespace, '--ssh', '-o', 'json');

/** Runs `verify --ssh`, and expects that exactly one hop fails and that the cleanup succeeds. */
async function findFailedHop() {
  const { code, stdout, stderr } = await startVerify().exited;
  console.log(stdout + stderr);
  const steps = parseVerifySteps(stdout);
  expect(steps.slice(-2)).toMatchObject([{ ok: false }, { step: 'clean', ok: true }]);
  expect(code).toBe(1);
  return steps.find(({ ok }) => !ok);
}
