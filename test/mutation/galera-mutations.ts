import type { Mutation } from './mutation.ts';

/**
 * A code pattern that matches the Galera agent's election sort key. The election picks the member that bootstraps the
 * cluster.
 */
const electionOrder = { before: 'key=lambda $NAME:', code: '(-($$$SEQNO or 0), not $$$IS_LAST, $NAME)' };

/** Bugs in the Python agent that runs in Galera Pods. The Galera simulator must detect each of them. */
export const galeraMutations: readonly Mutation[] = [
  {
    id: 'bootstrap-from-oldest-data',
    description: 'The member with the oldest data bootstraps the cluster.',
    edits: [{ ...electionOrder, replacement: '(($$$SEQNO or 0), not $$$IS_LAST, $NAME)' }],
  },
  {
    id: 'bootstrap-by-name',
    description: 'The first member by name bootstraps the cluster, regardless of its data.',
    edits: [{ ...electionOrder, replacement: '$NAME' }],
  },
  {
    id: 'bootstrap-tie-elects-two',
    description: 'Each member with the newest data elects itself.',
    edits: [{ ...electionOrder, replacement: '(-($$$SEQNO or 0), $NAME != socket.gethostname())' }],
  },
  {
    id: 'bootstrap-with-majority',
    description: 'A member bootstraps the cluster as soon as a majority has reported its position.',
    edits: [
      {
        before: '$MISSING = [$NAME for $NAME in $MEMBERS if $NAME not in $POSITIONS',
        after: ']',
        replacement: ' and sum(each not in $POSITIONS for each in $MEMBERS) * 2 > len($MEMBERS)',
      },
    ],
  },
  {
    id: 'last-member-bootstraps-alone',
    description:
      'After two minutes, a member whose volume claims to have shut down last bootstraps without the others.',
    edits: [
      { before: '$IS_DROPPED() or time.monotonic() >=', code: '$JOIN_BY', replacement: '$JOIN_BY' },
      {
        before: '$MISSING = [$NAME for $NAME in $MEMBERS if $NAME not in $POSITIONS',
        after: ']',
        replacement: " and not ($POSITIONS[socket.gethostname()].get('last') and time.monotonic() >= $JOIN_BY + 105)",
      },
    ],
  },
  {
    id: 'outdated-member-bootstraps',
    description: 'The cluster starts from a member that the operator lists as outdated.',
    edits: [{ before: 'return bool($WITH_DATA) and', code: '$WITH_DATA <= $OUTDATED', replacement: 'False' }],
  },
  {
    id: 'running-member-in-election',
    description: 'The election uses the outdated position of a member that is already running.',
    edits: [
      {
        before: '**{$NAME: $$$POSITION for $NAME, $PEER in $PEERS.items() if',
        code: '$$$',
        after: '}',
        replacement: '$$$POSITION',
      },
    ],
  },
  {
    id: 'safe-to-bootstrap-value-ignored',
    description: 'Every member with a grastate.dat considers itself safe to bootstrap.',
    edits: [{ code: "'safe_to_bootstrap: 1'", after: 'in', replacement: "'safe_to_bootstrap'" }],
  },
  {
    id: 'stale-member-count-trusted',
    description: 'A member bootstraps alone immediately, although its mounted member count can be out of date.',
    edits: [{ before: 'len($MEMBERS) == 1 and', code: 'time.monotonic() < $DEADLINE', replacement: 'False' }],
  },
  {
    id: 'join-before-removal',
    description: 'A crashed member rejoins before the other members have removed it from the cluster.',
    edits: [{ before: '$IS_DROPPED() or', code: 'time.monotonic() >= $DEADLINE', replacement: 'True' }],
  },
  {
    id: 'different-cluster-joined',
    description: 'A member joins a cluster with a different UUID, which overwrites its data.',
    edits: [{ before: '$OWN is None or', code: '$RUNNING == {$OWN}', replacement: 'True' }],
  },
  {
    id: 'incomplete-copy-initialized',
    description:
      'A member initializes an empty database although an interrupted state transfer shows that data existed.',
    edits: [{ before: "'incomplete':", code: 'os.path.exists($DATA)', replacement: 'False' }],
  },
  {
    id: 'stale-position-reused',
    description: 'A member reuses the position that it recovered before the last restart of MariaDB.',
    edits: [
      { before: 'key=lambda $NAME: (-($$$[', code: '$$$SEQNO_KEY', after: '] or 0)', replacement: '$$$SEQNO_KEY' },
      {
        before: '$POSITION =',
        code: '$RECOVER()',
        after: '$ROLE = $ELECT($POSITION)',
        replacement: "$POSITION if '$POSITION' in vars() and $POSITION[$$$SEQNO_KEY] else $RECOVER()",
      },
    ],
  },
  {
    id: 'non-primary-member-never-restarts',
    description: 'A member without quorum keeps running, so the restarted members wait forever for its position.',
    edits: [{ code: '$NON_PRIMARY_CHECKS > $LIMIT', after: 'and ($WAITING or $COUNT() == 1)', replacement: 'False' }],
  },
  {
    id: 'dropped-member-never-rejoins',
    description: 'A member that Galera has dropped from the cluster is not restarted.',
    edits: [
      {
        before: '$CHECKS + 1 if $NON_PRIMARY and',
        code: '$IS_DROPPED()',
        after: 'else 0',
        replacement: 'False',
      },
    ],
  },
  {
    id: 'last-member-never-restarts',
    description: 'A member that loses quorum during a scale-down to one member is not restarted.',
    edits: [{ before: 'and ($WAITING', code: 'or $COUNT() == 1', after: ')' }],
  },
  {
    id: 'writer-elected-without-all-members',
    description: 'A member becomes the writer although it cannot reach all members, including the current writer.',
    edits: [{ before: '($REMAINS_WRITER or ($IS_FIRST', code: 'and $ALL_REACHABLE', after: '))' }],
  },
  {
    id: 'returning-writer-keeps-role',
    description: 'A former writer that becomes responsive again keeps the role instead of yielding to its successor.',
    edits: [
      {
        before: 'not any(',
        code: '$IS_WRITER and ($SINCE, $NAME) > $OWN',
        after: 'for',
        replacement: '($SINCE, $NAME) < $OWN',
      },
    ],
  },
];
