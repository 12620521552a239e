import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { brokerFiles } from './parts/data/broker-cluster.ts';
import { raftMember } from './parts/data/raft.ts';

/**
 * The scripts by which brokers and databases of OVN begin, as they are, among tools that only answer: in every situation of
 * three members. What the real tools then do is seen by `test/e2e/ha`.
 */

/** `new`: it answers, and knows no cluster yet. `silent`: its Pod is there. */
const states = ['member', 'new', 'silent', 'gone'] as const;

interface Situation {
  readonly own: number;
  readonly hasData: boolean;
  /** How many they are told to be. */
  readonly count: number;
  readonly all: readonly (typeof states)[number][];
}

const pairs = states.flatMap((one) => states.map((other) => [one, other]));
const situations: readonly Situation[] = [0, 1, 2].flatMap((own) =>
  [
    { hasData: false, count: 3 },
    { hasData: true, count: 2 },
  ].flatMap((rest) => pairs.map((others) => ({ own, ...rest, all: others.toSpliced(own, 0, 'member') }))),
);

const common = `did() { echo "$*" >>deeds; }
is() { [[ $1 =~ x-([0-9]) ]] && [[ \${all[BASH_REMATCH[1]]:-gone} =~ $2 ]]; }
getent() { ! is "$2" gone; }
slept=0; sleep() { [ $((slept += 1)) -lt 2 ] || exit 0; }
kill() { :; }
`;

/** What a script does that cannot be taken back. */
function deeds(script: string, { own, hasData, count, all }: Situation): string[] {
  const root = mkdtempSync(join(tmpdir(), 'member-'));
  const files = {
    deeds: '',
    'etc/resolv.conf': 'search here',
    'etc/ovn-members/count': count,
    'etc/rabbitmq-members/count': count,
    'etc/rabbitmq/rabbitmq.conf': '',
    'etc/rabbitmq/cluster.conf': '',
    'tmp/nothing': '',
    [`var/lib/openvswitch/${hasData ? 'f.db' : 'nothing'}`]: '',
    [`var/lib/rabbitmq/${hasData ? `mnesia/rabbit@x-${own}/schema` : 'nothing'}`]: '',
  };
  try {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, name)), { recursive: true });
      writeFileSync(join(root, name), String(text));
    }
    const here = script
      .replaceAll(/\/(etc|var|tmp)\//g, './$1/')
      .replaceAll('exec 3<>', 'connect ')
      .replace(/^exec [^]*/m, 'wait $!');
    execFileSync('bash', ['-ec', `HOSTNAME=x-${own} all=(${all.join(' ')})\n${common}${here}`], { cwd: root });
    return [...new Set(readFileSync(join(root, 'deeds'), 'utf8').split('\n'))].filter(Boolean).toSorted();
  } finally {
    rmSync(root, { recursive: true });
  }
}

const database = { id: 'x', port: 1, schema: 's', file: 'f', name: 'N', replicas: () => 3 };
const raft = `ovsdb-tool() { [ "$1" != db-is-standalone ] && did "$1" && touch "$2"; }
ovsdb-client() {
  [[ $* = *dump* ]] || return 0
  if is "$*" member; then echo 1234,N; else is "$*" new && echo 00000000-0000-0000-0000-000000000000,N; fi
}
ovs-appctl() {
  case $3 in
    cluster/kick) did "forget \${5#a}";;
    cluster/leave) did leave;;
    cluster/status)
      local said='Status: cluster member'
      for n in 0 1 2; do
        # With its data it is the one that it was.
        if [ $n != "$own" ] || grep -q join deeds; then said+=$'\\n'"  a$n (a$n at ssl:x-$n.x.here:6643)"; fi
      done
      cat <<<"$said";;
  esac
}
${raftMember(database).command.at(-1)}`;

const broker = `connect() { [[ $1 = *127.0.0.1* ]] || is "$1" member; }
rabbitmq-queues() { [ $2 != grow ] || did 'take queues'; }
rabbitmqctl() {
  local said=$* running=
  case $said in
    *forget*) did "forget \${said##*-}";;
    *reset) did leave;;
    *cluster_status*)
      for n in 0 1 2; do if is x-$n member; then running+="rabbit@x-$n,"; fi; done
      echo '"disk_nodes":[rabbit@x-0,rabbit@x-1,rabbit@x-2],"running_nodes":['"$running]";;
  esac
}
${brokerFiles()['start.sh']?.[0] as string}`;

/** Of two that are to stay: the third leaves while both answer, and is forgotten only once its Pod is gone. */
function shrinking({ own, all }: Situation): string[] {
  if (own === 2) return all.every((state) => state === 'member') ? ['leave'] : [];
  return all[2] === 'gone' ? ['forget 2'] : [];
}

describe.each([
  {
    who: 'A database of OVN',
    script: raft,
    empty: (own: number, others: Situation['all']) => {
      if (own > 0 || others.includes('member')) return [`forget ${own}`, 'join-cluster'];
      return others.every((state) => state === 'new') ? ['create-cluster'] : [];
    },
    planted: [
      ['creates a second cluster while others are silent', '"; return 1; }', '"; }'],
      ['creates a cluster though it is not the first', '[ "$own" != 0 ] || is_known', 'is_known'],
      ['forgets a member that is only away', '[ "$1" -lt "$(count)" ] || getent', 'getent'],
      ['leaves while another is away', ' && [ -n "$(cluster_of "$other")" ]', ''],
    ],
  },
  {
    who: 'A broker',
    script: broker,
    empty: (own: number, others: Situation['all']) => [
      ...(others.includes('member') ? [`forget ${own}`] : []),
      'take queues',
    ],
    planted: [
      ['forgets the wrong broker', '[ "$i" -ge "$1" ]', '[ "$i" -lt "$1" ]'],
      ['has itself forgotten though it has its data', '[ ! -d "$data" ] && [ $i', '[ $i'],
      ['forgets one that still takes its leave', 'getent hosts "$name-$i"', 'false'],
      ['leaves while another is away', ' && all_run;', ';'],
    ],
  },
])('$who', ({ script, empty, planted }) => {
  const right = (one: Situation) => (one.hasData ? shrinking(one) : empty(one.own, one.all.toSpliced(one.own, 1)));

  it('begins, joins, forgets and leaves only where it may, and does so there', () => {
    for (const one of situations) expect(deeds(script, one), JSON.stringify(one)).toEqual(right(one));
  });

  it.each(planted)('is found out if it %s', (_, was, is) => {
    const wrong = script.replace(was, () => is);
    expect(situations.some((one) => deeds(wrong, one).join() !== right(one).join())).toBe(true);
  });
});

it.each([
  { databaseVersion: '7.3.0', expected: ['convert'] },
  { databaseVersion: '7.11.0', expected: [] },
])(
  'an OVN member with schema 7.9.0 converts a database of version $databaseVersion only if it is older',
  ({ databaseVersion, expected }) => {
    const tools = `ovsdb-tool() { [ "$1" = schema-version ] && echo 7.9.0; }
ovsdb-client() { case $1 in needs-conversion) echo yes;; get-schema-version) echo ${databaseVersion};; convert) did convert;; esac; }
ovs-appctl() { echo 'Status: cluster member'; }
`;
    const situation = { own: 0, hasData: true, count: 3, all: ['member', 'member', 'member'] } as const;
    expect(deeds(tools + raftMember(database).command.at(-1), situation)).toEqual(expected);
  },
);
