/** Runs the container `node-network` with real Open vSwitch and OVN, and sends packets. See network-site.sh. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readlinkSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { programDirectory } from '../../src/machines/engine/programs.ts';
import { nodeNetworkSidecar } from '../../src/machines/openstack/kinds/ovn/network-sidecars.ts';
import type { OvnNodeGroup } from '../../src/machines/openstack/kinds/ovn/node-network.ts';
import { killPidNamespace } from './container-process.ts';
import { runSubprocess } from './subprocess.ts';

type Mappings = NonNullable<OvnNodeGroup['networkMappings']>;

const scripts = 'src/machines/openstack/kinds/ovn/scripts';
const nodeAddress = '198.51.100.10';
const internet = '203.0.113.7';
const mapping = { providerNetwork: 'physnet1', bridge: 'br-ex' };
const hostLocal = (cidr: string): Mappings => [{ ...mapping, hostLocal: { cidr } }];
const eventually = { timeout: 120_000, interval: 200 };

let site: ChildProcess;
let siteEnv: Record<string, string>;
let pristine: string;
let agent: ReturnType<typeof runSubprocess>;

function runInSite(script: string, args: readonly string[] = [], env: Record<string, string> = {}) {
  const namespaces = { net: 'net', mount: 'mnt', pid: 'pid_for_children' };
  const options = Object.entries(namespaces).map(([option, file]) => `--${option}=/proc/${site.pid}/ns/${file}`);
  const shell = ['bash', '-ec', `cd "$0"; . test/programs/network-site.sh\n${script}`, process.cwd(), ...args];
  return runSubprocess(['nsenter', ...options, ...shell], '', { ...siteEnv, ...env });
}

async function run(script: string): Promise<string> {
  const { code, stdout, stderr } = await runInSite(script);
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

const waitForOutput = (script: string, output: string) =>
  vi.waitFor(async () => expect(await run(script)).toBe(output), eventually);

/** Runs the container as PID 1 of its own PID namespace, and returns when it exits. */
function runAgent(networkMappings: Mappings) {
  const options = { image: '', mounts: [], southbound: { mounts: [], tlsArgs: [] } };
  const { wrapper = [], script, env } = nodeNetworkSidecar({ gateway: true, networkMappings }, options);
  const command = [...wrapper.map((word) => word.replace(programDirectory, scripts)), 'sh', '-ec', script];
  return runInSite('echo $$ >/run/agent; exec ip netns exec node unshare --pid --fork --kill-child "$@"', command, {
    ...(env as Record<string, string>),
    HOST_IP: nodeAddress,
    KUBERNETES_SERVICE_HOST: '10.96.0.1',
    TERMINATION_LOG: '/run/result',
  });
}

async function startAgent(networkMappings: Mappings): Promise<void> {
  await run('rm -f /dev/shm/*');
  agent = runAgent(networkMappings);
  let exit: unknown;
  void agent.then((result) => (exit = result));
  await vi.waitFor(async () => exit ?? (await run('test -e /dev/shm/link-fault')), eventually);
  expect(exit).toBeUndefined();
}

const signalAgent = (signal: string) => run(`kill -${signal} "$(pgrep --parent "$(cat /run/agent)")"`);

async function stopAgent(): Promise<void> {
  await signalAgent('TERM');
  expect(await agent).toMatchObject({ code: 0 });
}

async function expectWorkingNetwork(prefix: string): Promise<void> {
  await waitForOutput(`peer instance echo ${internet}`, nodeAddress);
  await waitForOutput(`peer node echo ${prefix}.100`, `${prefix}.1`);
  await waitForOutput(`peer instance resolve ${prefix}.1`, 'udp\ntcp');
}

beforeAll(async () => {
  execFileSync('bash', ['cluster/deps.sh', 'firewall'], { stdio: 'inherit' });
  const root = execFileSync('bash', ['cluster/ovn.sh'], { encoding: 'utf8' }).trim();
  siteEnv = {
    HOST_NAMESPACES: ['net', 'mnt', 'pid'].map((kind) => readlinkSync(`/proc/self/ns/${kind}`)).join(' '),
    OVN_ROOT: root,
    PATH: `${root}/usr/bin:${root}/usr/sbin:${root}/usr/lib/openvswitch-switch:/usr/sbin:/usr/bin`,
    LD_LIBRARY_PATH: `${root}/usr/lib/${execFileSync('gcc', ['-print-multiarch'], { encoding: 'utf8' }).trim()}`,
    PYTHONPATH: `src:${scripts}`,
    PYTHONDONTWRITEBYTECODE: '1',
  };
  const init = `
    mount -t tmpfs none /run; mount -t tmpfs none /dev/shm
    resolver=$(readlink -m /etc/resolv.conf)
    case $resolver in /run/*) install -D /dev/null "$resolver" ;; esac
    touch /run/resolv.conf; mount --bind /run/resolv.conf "$resolver"
    echo ready; exec dumb-init sleep infinity`;
  const child = spawn('unshare', ['--net', '--pid', '--mount-proc', '--kill-child', 'sh', '-ec', init]);
  site = child;
  await once(child.stdout, 'data');
  pristine = await run('boot; create_router 172.30.0; describe_node');
});
afterAll(() => killPidNamespace(site));

// Each test continues with the node of the previous one.
describe('a host-local network', () => {
  it.each([
    { cidr: '198.51.100.128/25', cause: 'overlaps the address 198.51.100.10/24 of the interface eth0' },
    { cidr: '10.244.0.0/16', cause: 'overlaps the address 10.244.0.1/24 of the interface cni0' },
    { cidr: '10.244.1.64/26', cause: 'overlaps the route to 10.244.1.0/24' },
    { cidr: '10.96.0.0/24', cause: 'overlaps the Kubernetes Service address 10.96.0.1' },
    {
      change: 'ip -n node route add blackhole 172.16.0.0/12 table 7',
      undo: 'ip -n node route flush table 7',
      cause: 'overlaps the route to 172.16.0.0/12',
    },
    {
      change: 'ip -n node route add default via 172.30.0.9 dev eth0 onlink table 7',
      undo: 'ip -n node route flush table 7',
      cause: 'overlaps the router 172.30.0.9',
    },
    {
      change: String.raw`printf 'nameserver fe80::1%%eth0\nnameserver 172.30.0.53\n' >/etc/resolv.conf`,
      undo: 'echo nameserver 127.0.0.53 >/etc/resolv.conf',
      cause: 'overlaps the name server 172.30.0.53',
    },
    {
      change: 'on node sysctl -qw net.ipv4.ip_forward=0',
      undo: 'on node sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.vm0.forwarding=0',
      cause: 'needs IPv4 forwarding',
    },
  ])(
    'is rejected without any change if it $cause',
    async ({ cidr = '172.30.0.0/24', change = '', undo = '', cause }) => {
      const before = await run(`${change}\ndescribe_node`);
      expect(await runAgent(hostLocal(cidr))).toMatchObject({ code: 1 });
      expect(JSON.parse(await run('cat /run/result'))).toMatchObject({
        outcome: 'rejected',
        code: 'badNetwork',
        message: expect.stringContaining(cause),
      });
      expect(await run(`describe_node\n${undo}`)).toBe(before);
    },
  );

  it('is removed again if another mapping of the group is rejected', async () => {
    const missing = { providerNetwork: 'other', bridge: 'br-other', interface: 'eth9' };
    expect(await runAgent([...hostLocal('172.30.0.0/24'), missing])).toMatchObject({ code: 1 });
    expect(await run('cat /run/result')).toContain('eth9 does not exist');
    expect(await run('describe_node')).toBe(pristine);
  });

  it('has NAT, floating IPs and DNS on a node with a DROP policy and a loopback resolver', async () => {
    await startAgent(hostLocal('172.30.0.0/24'));
    await expectWorkingNetwork('172.30.0');
    expect(await run('cat /dev/shm/link-fault')).toBe('');
    await waitForOutput('peer pod echo 172.30.0.100', '10.244.0.2');
  });

  it('lets a host with a route reach floating IPs, but not the DNS relay', async () => {
    await run(`ip -n outside route add 172.30.0.0/24 via ${nodeAddress}`);
    await waitForOutput('peer outside echo 172.30.0.100', '198.51.100.1');
    const ports = await run(`on node iptables-nft -t nat -S OPENSTACK-PREROUTING | sed -n 's/.*://p'`);
    const resolveFrom = (host: string) =>
      ports
        .split('\n')
        .map((port) => `peer ${host} resolve 172.30.0.1 ${port}`)
        .join('\n');
    await waitForOutput(resolveFrom('instance'), 'udp\ntcp');
    expect(await run(resolveFrom('outside'))).toBe('');
  });

  it('keeps instances from the node, Pods, Services and link-local addresses, also after a firewall reload', async () => {
    const targets = [nodeAddress, '172.30.0.1', '10.244.0.1', '10.244.0.2', '10.244.1.2', '10.96.0.20', '169.254.7.7'];
    const connect = `peer instance echo ${targets.join(' ')}`;
    const blocked = targets.map(() => 'unreachable').join(' ');
    expect(await run(connect)).toBe(blocked);
    expect(await run('ip -n node -6 address show dev hostlocal-gw')).toBe('');

    // Every target responds without the rules.
    await signalAgent('STOP');
    await run('on node iptables-nft -t mangle -F');
    await vi.waitFor(async () => expect(await run(connect)).not.toContain('unreachable'), eventually);
    await signalAgent('CONT');
    await waitForOutput(connect, blocked);
  });

  it.each(['TERM', 'KILL'])('returns with the same settings after SIG%s', async (signal) => {
    const describe = String.raw`describe_node | sed -E 's/(--dport |\.1:)[0-9]{5}/\1PORT/' | sort`;
    const before = await run(describe);
    await signalAgent(signal);
    await agent;
    await startAgent(hostLocal('172.30.0.0/24'));
    await expectWorkingNetwork('172.30.0');
    expect(await run(describe)).toBe(before);
  });

  it('returns after a reboot', async () => {
    await run('boot');
    await agent;
    expect(await run('describe_node')).not.toContain('172.30');
    await startAgent(hostLocal('172.30.0.0/24'));
    await expectWorkingNetwork('172.30.0');
  });

  it('follows a changed range, even if the previous container was killed', async () => {
    await signalAgent('KILL');
    await agent;
    await startAgent(hostLocal('172.31.5.0/24'));
    await run('create_router 172.31.5');
    await expectWorkingNetwork('172.31.5');
    expect(await run('describe_node')).not.toContain('172.30');
  });

  it('leaves nothing behind when the mapping is removed', async () => {
    await stopAgent();
    await startAgent([]);
    await waitForOutput('describe_node', pristine);
    expect(await run(`peer instance echo ${internet}`)).toBe('unreachable');
    await stopAgent();
  });
});

it('connects a flat network to a Linux bridge with the commands of the manual', async () => {
  const manual = readFileSync('docs/configure/provider-networks.md', 'utf8');
  const [, commands] = /## Use a Linux bridge\n.*?```sh\n(.*?)```/s.exec(manual)!;
  await run(`boot; create_router 198.51.100
    ip -n node link add br0 up type bridge; ip -n node link set eth0 master br0; ip -n node address flush dev eth0
    ip -n node address add ${nodeAddress}/24 dev br0; ip -n node route add default via 198.51.100.1
    on node iptables-legacy -P FORWARD ACCEPT
    on node sh -ec '${commands}'
    disable_offload node veth-br0`);
  await startAgent([{ ...mapping, interface: 'veth-ovs' }]);
  await waitForOutput(`peer instance echo ${internet}`, '198.51.100.100');
  await waitForOutput('peer outside echo 198.51.100.100', '198.51.100.1');
  await waitForOutput('peer node echo 198.51.100.100', nodeAddress);
  expect(await run(`peer outside echo ${nodeAddress}`)).toBe('198.51.100.1');
  await stopAgent();
});
