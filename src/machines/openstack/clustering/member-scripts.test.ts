import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { asset } from '../../engine/asset.ts';
import { everyNthInGate } from '../../../../test/support/tier.ts';

/**
 * Runs the real startup scripts of RabbitMQ and OVN database members against stubbed tools. The nightly tier covers
 * every combination of states in a three-member cluster. `test/e2e/ha` covers the real tools.
 */

/**
 * The possible states of a peer. A `member` has joined the cluster. A `new` peer responds but has not joined. A
 * `silent` peer has a Pod but does not respond. A `gone` peer has no Pod.
 */
const states = ['member', 'new', 'silent', 'gone'] as const;

interface ClusterScenario {
  readonly ordinal: number;
  readonly hasData: boolean;
  /** The configured number of members. */
  readonly count: number;
  readonly memberStates: readonly (typeof states)[number][];
}

const pairs = states.flatMap((first) => states.map((second) => [first, second]));
const scenarios: readonly ClusterScenario[] = [0, 1, 2].flatMap((ordinal) =>
  [
    { hasData: false, count: 3 },
    { hasData: true, count: 2 },
  ].flatMap((rest) =>
    pairs.map((others) => ({ ordinal, ...rest, memberStates: others.toSpliced(ordinal, 0, 'member') })),
  ),
);

/** The scenarios that the gate always runs. They cause every action, and detect every injected bug below. */
const keyScenarios = scenarios.filter(({ ordinal, hasData, memberStates }) =>
  (hasData
    ? [
        '0 member,member,silent',
        '0 member,member,gone',
        '0 member,gone,member',
        '2 member,member,member',
        '2 member,silent,member',
      ]
    : ['0 member,new,new', '0 member,new,silent', '0 member,member,gone', '1 new,member,new', '1 silent,member,gone']
  ).includes(`${ordinal} ${memberStates.join()}`),
);

/**
 * Shell functions that all stubbed tools share. `has_state TEXT PATTERN` succeeds if TEXT contains a member name, such
 * as `x-1`, and that member's state matches PATTERN.
 */
const shellPrelude = `record() { echo "$*" >>actions; }
has_state() { [[ $1 =~ x-([0-9]) ]] && [[ \${member_states[BASH_REMATCH[1]]:-gone} =~ $2 ]]; }
getent() { ! has_state "$2" gone; }
sleeps=0; sleep() { [ $((sleeps += 1)) -lt 2 ] || exit 0; }
kill() { :; }
`;

/** Runs a script in a scenario and returns the irreversible actions that it performed, sorted. */
function runScript(script: string, { ordinal, hasData, count, memberStates }: ClusterScenario): string[] {
  const root = mkdtempSync(join(tmpdir(), 'member-'));
  const files = {
    actions: '',
    'etc/resolv.conf': 'search here',
    'etc/ovn-members/count': count,
    'etc/rabbitmq-members/count': count,
    'etc/rabbitmq/rabbitmq.conf': '',
    'etc/rabbitmq/cluster.conf': '',
    'tmp/placeholder': '',
    [`var/lib/openvswitch/${hasData ? 'f.db' : 'placeholder'}`]: '',
    [`var/lib/rabbitmq/${hasData ? `mnesia/rabbit@x-${ordinal}/schema` : 'placeholder'}`]: '',
  };
  try {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, name)), { recursive: true });
      writeFileSync(join(root, name), String(text));
    }
    const localScript = script.replaceAll(/\/(etc|var|tmp)\//g, './$1/').replace(/^exec [^]*/m, 'wait $!');
    execFileSync(
      'bash',
      ['-ec', `HOSTNAME=x-${ordinal} member_states=(${memberStates.join(' ')})\n${shellPrelude}${localScript}`],
      { cwd: root },
    );
    return [...new Set(readFileSync(join(root, 'actions'), 'utf8').split('\n'))].filter(Boolean).toSorted();
  } finally {
    rmSync(root, { recursive: true });
  }
}

const raftMemberScript = `DB_NAME=N DB_FILE_PREFIX=f DB_SCHEMA=s DB_PORT=1
${asset(import.meta.url, '../kinds/ovn/scripts/start_raft_member.sh')}`;

const raftScript = `ovsdb-tool() { [ "$1" != db-is-standalone ] && record "$1" && touch "$2"; }
ovsdb-client() {
  [[ $* = *dump* ]] || return 0
  if has_state "$*" member; then echo 1234,N; else has_state "$*" new && echo 00000000-0000-0000-0000-000000000000,N; fi
}
ovs-appctl() {
  case $3 in
    cluster/kick) record "forget \${5#a}";;
    cluster/leave) record leave;;
    cluster/status)
      local output='Status: cluster member'
      for n in 0 1 2; do
        # A member that has rejoined without its data is also listed under its former server ID.
        if [ $n != "$ordinal" ] || grep -q join actions; then output+=$'\\n'"  a$n (a$n at ssl:x-$n.x.here:6643)"; fi
      done
      cat <<<"$output";;
  esac
}
${raftMemberScript}`;

it.each([
  { role: 'leader', current: 1000, expected: ['timer 2000'] },
  { role: 'leader', current: 4000, expected: ['timer 5000'] },
  { role: 'leader', current: 16_000, expected: ['timer 5000'] },
  { role: 'leader', current: 5000, expected: [] },
  { role: 'follower', current: 1000, expected: [] },
])('An OVN $role moves an election timer of $current ms toward 5000 ms: $expected', ({ role, current, expected }) => {
  const script = `ELECTION_TIMER_MS=5000
ovsdb-tool() { false; }
ovsdb-client() { :; }
ovs-appctl() {
  if [ $3 = cluster/change-election-timer ]; then record "timer $5"; return; fi
  cat <<<$'Status: cluster member\\nRole: ${role}\\nElection timer: ${current}'
}
${raftMemberScript}`;
  expect(runScript(script, { ordinal: 0, hasData: true, count: 1, memberStates: ['member'] })).toEqual(expected);
});

it('A settled OVN member does not query its server until the member count changes', () => {
  const script = `ELECTION_TIMER_MS=5000
sleep() { case $((sleeps += 1)) in 3) echo 2 >etc/ovn-members/count;; 5) exit 0;; esac; }
ovsdb-tool() { false; }
ovsdb-client() { echo 1234,N; }
ovs-appctl() {
  record "$3 after $sleeps"
  cat <<<$'Status: cluster member\\nElection timer: 5000\\n a0 (a0 at ssl:x-0.x)\\n a1 (a1 at ssl:x-1.x)\\n a2 (a2 at ssl:x-2.x) (self)'
}
${raftMemberScript}`;
  expect(runScript(script, { ordinal: 2, hasData: true, count: 3, memberStates: [] })).toEqual([
    'cluster/leave after 3',
    'cluster/status after 0',
    'cluster/status after 3',
    'exit after 3',
  ]);
});

const brokerMemberScript = asset(import.meta.url, '../kinds/rabbitmq/scripts/start_member.sh')
  .replace('exec python3', 'python3')
  .replace('exec rabbitmq-server', () => 'rabbitmq-server; wait $!');

const brokerTools = `python3() { :; }
timeout() {
  case $4 in
    *127.0.0.1/5671) true;;
    */5671) has_state "$4" member;;
    *) has_state "$4" new;;
  esac
}
rabbitmq-server() { [ -d "$data" ] || record start with $(grep -o '[0-9]$' tmp/rabbitmq.conf | sort); }
rabbitmq-queues() { [ $2 != grow ] || record 'replicate queues'; }
rabbitmqctl() {
  local args=$* running=
  case $args in
    *forget*) [ -z "\${rejects_forget:-}" ] && record "forget \${args##*-}";;
    *reset) record leave;;
    *cluster_status*)
      if [[ $3 = *$HOSTNAME && -n \${is_alone:-} ]]; then echo '"disk_nodes":['"$3]"; return; fi
      for n in 0 1 2; do if has_state x-$n member; then running+="rabbit@x-$n,"; fi; done
      echo '"disk_nodes":[rabbit@x-0,rabbit@x-1,rabbit@x-2],"running_nodes":['"$running]";;
  esac
}
`;

it.each([
  { behavior: 'does not start while the cluster keeps its old name', setup: 'rejects_forget=true', expected: [] },
  {
    behavior: 'starts again if it has not joined the cluster',
    setup: 'is_alone=true; kill() { [ "$1" != 1 ] || record restart; }',
    expected: ['forget 1', 'restart', 'start with 0 1'],
  },
])('A RabbitMQ member without data $behavior', ({ setup, expected }) => {
  const scenario = { ordinal: 1, hasData: false, count: 3, memberStates: ['member', 'member', 'new'] } as const;
  expect(runScript(`${setup}\n${brokerTools}${brokerMemberScript}`, scenario)).toEqual(expected);
});

it('RabbitMQ member 0 does not wait for the others after an interrupted creation of the cluster', () => {
  const setup = `echo 0 >/var/lib/rabbitmq/joining
rabbitmq-server() { record start with $(grep -o '[0-9]$' tmp/rabbitmq.conf); }
`;
  const scenario = { ordinal: 0, hasData: true, count: 3, memberStates: ['member', 'new', 'new'] } as const;
  expect(runScript(brokerTools + setup + brokerMemberScript, scenario)).toEqual(['replicate queues', 'start with 0']);
});

/**
 * Returns the expected actions of a scale-down from three members to two. The third member leaves the cluster only
 * while both others respond. The other members remove it only after its Pod is deleted.
 */
function expectedScaleDownActions({ ordinal, memberStates }: ClusterScenario): string[] {
  if (ordinal === 2) return memberStates.every((state) => state === 'member') ? ['leave'] : [];
  return memberStates[2] === 'gone' ? ['forget 2'] : [];
}

describe.each([
  {
    description: 'An OVN database member',
    script: raftScript,
    expectedWithoutData: ({ ordinal, memberStates }: ClusterScenario) => {
      const others = memberStates.toSpliced(ordinal, 1);
      if (ordinal > 0 || others.includes('member')) return [`forget ${ordinal}`, 'join-cluster'];
      return others.every((state) => state === 'new') ? ['create-cluster'] : [];
    },
    injectedBugs: [
      ['creates a second cluster while others are unresponsive', '"; return 1; }', '"; }'],
      [
        'creates a cluster although it is not the first member',
        '[ "$ordinal" != 0 ] || cluster_exists',
        'cluster_exists',
      ],
      ['removes a member that is only temporarily down', '[ "$1" -lt "$(member_count)" ] || getent', 'getent'],
      ['leaves while another is down', ' && [ -n "$(cluster_id_of "$peer")" ]', ''],
    ],
  },
  {
    description: 'A RabbitMQ member',
    script: brokerTools + brokerMemberScript,
    expectedWithoutData: ({ ordinal, memberStates }: ClusterScenario) => {
      const seeds = memberStates.flatMap((state, index) => (state === 'member' ? [index] : []));
      const start = ['replicate queues', `start with ${seeds.join(' ')}`];
      if (seeds.length > 1) return [`forget ${ordinal}`, ...start];
      return ordinal === 0 && memberStates.slice(1).every((state) => state === 'new') ? start : [];
    },
    injectedBugs: [
      [
        'creates a second cluster while others are unresponsive',
        '"$no_data_port" || return 1',
        '"$no_data_port" || true',
      ],
      ['creates a cluster although it is not the first member', '[ "$ordinal" = 0 ] || return 1', ''],
      ['removes the wrong broker', '[ "$i" -ge "$1" ]', '[ "$i" -lt "$1" ]'],
      ['removes its own membership although it has its data', 'if [ ! -d "$data" ]; then', 'if true; then'],
      ['removes a member that is still leaving', 'getent hosts "$statefulset-$i"', 'false'],
      ['leaves while another is down', ' && all_members_running;', ';'],
    ],
  },
])('$description', ({ script, expectedWithoutData, injectedBugs }) => {
  const expectedActions = (scenario: ClusterScenario) =>
    scenario.hasData ? expectedScaleDownActions(scenario) : expectedWithoutData(scenario);

  it.each([...new Set([...keyScenarios, ...everyNthInGate(7, scenarios)])])(
    'bootstraps, joins, removes members or leaves as expected in the scenario %j',
    (scenario) => {
      expect(runScript(script, scenario)).toEqual(expectedActions(scenario));
    },
  );

  it.each(injectedBugs)('fails the scenarios if it %s', (_, original, replacement) => {
    const buggyScript = script.replace(original, () => replacement);
    expect(
      keyScenarios.some((scenario) => runScript(buggyScript, scenario).join() !== expectedActions(scenario).join()),
    ).toBe(true);
  });
});

it.each([
  { databaseVersion: '7.3.0', failures: 0, expected: ['convert'] },
  { databaseVersion: '7.3.0', failures: 1, expected: ['convert'] },
  { databaseVersion: '7.11.0', failures: 0, expected: [] },
])(
  'an OVN member with schema 7.9.0 converts a database of version $databaseVersion only if it is older ($failures failed attempts)',
  ({ databaseVersion, failures, expected }) => {
    const tools = `ovsdb-tool() { [ "$1" = schema-version ] && echo 7.9.0; }
ovsdb-client() { case $1 in needs-conversion) echo yes;; get-schema-version) echo ${databaseVersion};; convert) [ $((attempts += 1)) -gt ${failures} ] && record convert;; esac; }
ovs-appctl() { echo 'Status: cluster member'; }
`;
    const scenario = { ordinal: 0, hasData: true, count: 3, memberStates: ['member', 'member', 'member'] } as const;
    expect(runScript(tools + raftMemberScript, scenario)).toEqual(expected);
  },
);
