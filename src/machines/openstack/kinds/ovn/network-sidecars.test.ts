import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { linkStatusSidecar, nodeNetworkSidecar } from './network-sidecars.ts';
import { readResult, validateParams } from '../../../../../test/support/results.ts';
import { linkFaultResult } from '../../nodes/node-network-diagnosis.ts';

/** The state of the node and its peers during one round of the watch loop. */
interface Round {
  /** The interfaces without a carrier. */
  readonly down?: string;
  /** The `ovn-cms-options` of the chassis `peer`, which maps both provider networks unless `peerMappings` is set. */
  readonly peer?: string;
  readonly peerMappings?: string;
  readonly bfd?: 'down';
  readonly southbound?: 'down';
  readonly tunnels?: 'none';
}

const gatewayOption = 'enable-chassis-as-gw';
const [allMappings, withoutPublic] = ['public:br-ex,site:br-site', 'site:br-site'];

/** The administrator's bridge `br-site` has a patch port and a bond of `eth2` and `eth3`. Each `sleep` starts a round. */
const stubs = {
  ip: `. "$STATE/round"; for last; do :; done
case "$* $down " in
  *'route get'*) echo "$last dev eth0 src 10.0.0.5" ;;
  *"dev $last"*" $last "*) echo "2: $last: <NO-CARRIER,UP> mtu 1500 state DOWN" ;;
  *) echo "2: $last: <UP,LOWER_UP> mtu 1500 state UP" ;;
esac`,
  'ovs-vsctl': `. "$STATE/round"
case "$*" in
  *list-ifaces*) echo eth2 eth3 patch0 ;;
  *'Interface patch0 type') echo patch ;;
  *' type') echo '""' ;;
  *=options*) [ -n "$tunnels" ] || echo 'csum=true key=flow local_ip=10.0.0.5 remote_ip=10.0.0.6' ;;
  *bfd_status*) [ -z "$bfd" ] || echo ovn-peer-0 ;;
  *ovn-chassis-id) echo '"peer@10.0.0.6%10.0.0.5"' ;;
  *system-id) echo self ;;
esac`,
  'ovsdb-client': `. "$STATE/round"; [ -z "$southbound" ]
echo 'self ovn-bridge-mappings=${allMappings} ovn-cms-options=${gatewayOption} port-up-notif=true'
echo "peer ovn-bridge-mappings=$peerMappings ovn-cms-options=$peer port-up-notif=true"`,
  sleep: `. "$STATE/round"; mv "$STATE/round$next" "$STATE/round" 2>/dev/null || kill "$PPID"`,
};

function startShell(rounds: readonly object[], commands: Record<string, string>): ShellScriptRunner {
  const shell = new ShellScriptRunner(commands);
  onTestFinished(() => shell.dispose());
  rounds.forEach((round, index) => {
    const variables = Object.entries({ ...round, next: index + 1 }).map(([name, value]) => `${name}='${value}'`);
    shell.write(`round${index || ''}`, ...variables);
  });
  return shell;
}

/** Runs the watch loop. Returns the last fault, each value of the bridge mappings, and the last options. */
function watch(rounds: readonly Round[], { gateway = true, tunnel = 1500, mtu = 1500 } = {}) {
  const defaults = { down: '', peer: gatewayOption, peerMappings: allMappings, bfd: '', southbound: '', tunnels: '' };
  const shell = startShell(
    rounds.map((round) => ({ ...defaults, ...round })),
    stubs,
  );
  const networkMappings = [
    { providerNetwork: 'public', bridge: 'br-ex', interface: 'eth1' },
    { providerNetwork: 'site', bridge: 'br-site' },
  ];
  const requiredMTU = { tunnelMTU: tunnel, providerNetworks: [{ name: 'public', mtu }] };
  const { env } = nodeNetworkSidecar(
    { gateway, networkMappings, tunnelInterface: 'tunnel0' },
    { image: '', mounts: [], requiredMTU, southbound: { mounts: [], tlsArgs: [] } },
  );
  const script = readFileSync(`${import.meta.dirname}/scripts/watch_links.sh`, 'utf8');
  const FAULT_FILE = shell.path('fault');
  expect(shell.run(script, {}, { ...(env as Record<string, string>), FAULT_FILE }).status).toBe(0);
  const updates = [...shell.read('calls').matchAll(/ set .*mappings="(.*)" .*options="(.*)"/g)];
  const probe = linkStatusSidecar('').readiness?.exec?.command?.join(' ') ?? '';
  return {
    fault: shell.read('fault'),
    isReady: shell.run(probe, { '/dev/shm/link-fault': 'fault' }).status === 0,
    mappings: updates.map(([, mappings]) => mappings).filter((each, index, all) => each !== all[index - 1]),
    options: updates.at(-1)?.[2],
  };
}

const lasting = (round: Round): Round[] => Array<Round>(4).fill(round);
const down = 'eth1';

describe('a node', () => {
  it.each([
    { round: { down }, fault: 'link-fault eth1 public' },
    { round: { down: 'eth2 eth3' }, fault: 'link-fault eth2 site' },
    { round: { down: 'tunnel0' }, fault: 'link-fault tunnel0 -' },
    { mtu: 9000, fault: 'link-fault eth1 public 1500 9000' },
    { tunnel: 1600, fault: 'link-fault eth0 - 1500 1600' },
  ])('is not ready with $fault', ({ round = {}, fault, ...mtus }) => {
    expect(watch([round], { gateway: false, ...mtus })).toEqual({ fault, isReady: false, mappings: [] });
  });

  it.each<{ name: string; rounds: Round[]; tunnel?: number }>([
    { name: 'its carrier has returned', rounds: [{ down }, {}] },
    { name: 'one interface of a bond works', rounds: [{ down: 'eth2' }] },
    { name: 'its only peer is dead', rounds: [{ bfd: 'down' }] },
    { name: 'it has no tunnels that need the MTU', rounds: [{ tunnels: 'none' }], tunnel: 9000 },
  ])('is ready if $name', ({ rounds, tunnel }) => {
    expect(watch(rounds, { tunnel })).toMatchObject({ fault: '', isReady: true });
  });

  it.each([
    ['link-fault eth0 -', { interface: 'eth0', network: '-' }],
    ['link-fault eth1 public 1500 9000', { interface: 'eth1', network: 'public', mtu: 1500, requiredMtu: 9000 }],
  ])('exits the container link-status once for each lasting fault: %s', (text, expected) => {
    const shell = startShell([{}, {}, {}], { sleep: stubs.sleep });
    const run = (fault: string) => {
      shell.write('fault', fault);
      shell.write('message');
      shell.run(
        linkStatusSidecar('').script,
        { '/dev/termination-log': 'message' },
        { FAULT_FILE: shell.path('fault') },
      );
      const { params } = readResult(shell.path('message')) ?? {};
      return params && validateParams(linkFaultResult, params);
    };
    expect([run(text), run(text)]).toEqual([expected, undefined]);
  });
});

describe('a gateway whose uplink has no carrier', () => {
  it('hands over only that provider network, and offers it again when the carrier returns', () => {
    expect(watch(lasting({ down }))).toMatchObject({
      mappings: [allMappings, withoutPublic],
      options: `${gatewayOption},no-carrier=public`,
    });
    expect(watch([...lasting({ down }), {}])).toMatchObject({
      mappings: [allMappings, withoutPublic, allMappings],
      options: gatewayOption,
    });
  });

  const failedPeer = { down, peer: `${gatewayOption},no-carrier=public` };

  it.each<{ name: string; rounds: Round[] }>([
    { name: 'the other gateway has no carrier', rounds: lasting(failedPeer) },
    { name: 'the other gateway fails a moment later', rounds: [{ down }, { down }, failedPeer, failedPeer] },
    { name: 'the other gateway is dead', rounds: lasting({ down, bfd: 'down' }) },
    { name: 'the other gateway lacks the network', rounds: lasting({ down, peerMappings: withoutPublic }) },
    { name: 'the other node is no gateway', rounds: lasting({ down, peer: '' }) },
    { name: 'the southbound database is down', rounds: lasting({ down, southbound: 'down' }) },
    { name: 'the carrier is lost only briefly', rounds: [{ down }, { down }, {}, { down }] },
  ])('keeps its routers if $name', ({ rounds }) => {
    expect(watch(rounds).mappings).toEqual([allMappings]);
  });

  it('does not offer the network again when the southbound database fails', () => {
    const rounds = [...lasting({ down }), { down, southbound: 'down' } as const];
    expect(watch(rounds).mappings).toEqual([allMappings, withoutPublic]);
  });
});
