import type { V1Probe } from '@kubernetes/client-node';
import type { Child } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { budget } from '../pods/budget.ts';
import { little, type Mount, type Program } from '../pods/pod-spec.ts';
import { memberCount } from './member-count.ts';
import { transportOf } from './transport.ts';

/** A database of OVN. */
export interface Database<Spec> {
  /** Of its StatefulSet. */
  readonly id: string;
  readonly port: number;
  readonly schema: string;
  /** `ovnnb`: beginning of its files. */
  readonly file: string;
  /** `OVN_Northbound`. */
  readonly name: string;
  readonly replicas: (spec: Spec) => number;
}

export const leaving = 'by itself';

/** What a cluster of members has besides: how many they are, which each reads by itself, and what may be evicted at once. */
export function raftParts<Spec>(database: Database<Spec>, isCluster: (spec: Spec) => boolean): readonly Child<Spec>[] {
  const { id, replicas } = database;
  const alone = { reason: 'NotNeeded', message: 'Raft clustering is disabled' };
  return [
    memberCount<Spec>({ id: `${id}-members`, of: { id, replicas, leaving }, isCluster, alone }),
    budget<Spec>({ of: id, replicas, areMembers: true }),
  ];
}

/** The Pod of a member, besides what a single one has. */
export function raftMember<Spec>(
  database: Database<Spec>,
): Pick<Program, 'command' | 'startup' | 'readiness' | 'preStop' | 'requests'> {
  return {
    command: ['bash', '-ec', memberScript(database)],
    // It may wait for the others as long as it takes.
    startup: { ...isMember(database), periodSeconds: 3, failureThreshold: 86_400 },
    readiness: { ...isMember(database), periodSeconds: 5, failureThreshold: 2 },
    // A leader that is told so names the next one; by SIGTERM it just ends, and clients back off while there is none.
    preStop: ['sh', '-c', `ovs-appctl --timeout=5 -t /run/ovn/${database.file}_db.ctl exit || true`],
    // It has to be heard each second, also while the Pods of a lost node load beside it.
    requests: { ...little, cpu: '100m' },
  };
}

export function raftMounts<Spec>(scope: Scope<Spec>, { id }: Database<Spec>): readonly Mount[] {
  return [{ at: '/etc/ovn-members', secret: childName(scope, `${id}-members`) }, ovnCredentials(scope)];
}

const credentials = '/etc/ovn-transport';

/** Who may speak to the databases, and who they are. */
export function ovnCredentials<Spec>(scope: Scope<Spec>): Mount {
  return { at: credentials, secret: transportOf(scope) };
}

/** The same as options of every program of OVN, from wherever its files are. */
export function shown(at = credentials): readonly string[] {
  return [`--private-key=${at}/tls.key`, `--certificate=${at}/tls.crt`, `--ca-cert=${at}/ca.crt`];
}

/**
 * Returns a shell condition that is true unless the database has a newer schema than the file `schema`. `printVersion` is a
 * command that prints the database's schema version. A conversion to an older schema deletes the newer tables and columns,
 * and ovsdb-server can serve any schema, so an older image leaves the database as it is.
 */
export function isNotNewerThan(schema: string, printVersion: string): string {
  return `{ ${printVersion} && ovsdb-tool schema-version ${schema}; } | sort --check=quiet --version-sort`;
}

/** It belongs to a cluster with a leader: a server that has lost the others goes on answering. */
function isMember<Spec>({ name, file }: Database<Spec>): V1Probe {
  const script = `said=$(ovs-appctl -t /run/ovn/${file}_db.ctl cluster/status ${name} 2>&1) || { echo "The database server has not started yet. It may be waiting for the other Raft members."; exit 1; }
grep -q '^Status: cluster member' <<<"$said" && ! grep -q '^Leader: unknown' <<<"$said" || { grep -E '^(Status|Leader):' <<<"$said"; exit 1; }`;
  return { exec: { command: ['bash', '-c', script] }, timeoutSeconds: 5 };
}

/**
 * A member joins the cluster that there is. Only the first may begin one, and only when all others have said that they know
 * of none: with a volume that was lost it would else begin a second. One that was alone becomes a cluster with what it has.
 */
function memberScript<Spec>({ file, schema, name, port }: Database<Spec>): string {
  return `file=/var/lib/openvswitch/${file}.db name=${name} run=/run/ovn/${file}_db
set=\${HOSTNAME%-*} own=\${HOSTNAME##*-} tls=/etc/ovn-transport
domain=$(sed -n 's/^search \\([^ ]*\\).*/\\1/p' /etc/resolv.conf)
count() { cat /etc/ovn-members/count; }
address() { echo "ssl:$set-$1.$set.$domain:6643"; }
others() { for ((i = 0; i < $(count); i++)); do if [ $i != "$own" ]; then echo $i; fi; done; }
until [ -f "$file" ] || [ "$own" -lt "$(count)" ]; do sleep 2; done

# The cluster that a member knows, or nothing; fails where it does not answer.
cluster_of() {
  local said
  said=$(ovsdb-client ${shown().join(' ')} --timeout=3 --no-headings --format=csv --data=bare dump "ssl:$set-$1.$set.$domain:${port}" _Server Database cid name) || return 1
  sed -n "s/^00000000-0000-0000-0000-000000000000,//; s/,$name\\$//p" <<<"$said"
}
is_known() { for other in $(others); do [ -z "$(cluster_of "$other" 2>/dev/null)" ] || return 0; done; return 1; }
may_begin() {
  for other in $(others); do
    known=$(cluster_of "$other" 2>/dev/null) || { echo "Waiting for $set-$other to respond, because it may belong to an existing Raft cluster"; return 1; }
    [ -z "$known" ] || return 1
  done
}

rm -f "$file.new"
if [ -f "$file" ] && ovsdb-tool db-is-standalone "$file"; then
  ovsdb-tool create-cluster "$file.new" "$file" "$(address "$own")"; mv "$file.new" "$file"
fi
until [ -f "$file" ]; do
  if [ "$own" != 0 ] || is_known; then
    mapfile -t remotes < <(for other in $(others); do address "$other"; done)
    ovsdb-tool join-cluster "$file.new" "$name" "$(address "$own")" "\${remotes[@]}"; mv "$file.new" "$file"
  elif may_begin; then
    ovsdb-tool create-cluster "$file.new" ${schema} "$(address "$own")"; mv "$file.new" "$file"
  else sleep 1; fi
done

ctl() { ovs-appctl -t "$run.ctl" "$@"; }
# Whom the cluster counts besides this one, each by its ID and its number.
counted() { ctl cluster/status "$name" | sed -n "/(self)/d; s/^ *\\([0-9a-f]*\\) (.* at ssl:$set-\\([0-9]*\\)\\..*/\\1 \\2/p"; }
is_there() { [ "$1" -lt "$(count)" ] || getent hosts "$set-$1.$set.$domain" >/dev/null; }
# What is left of one that lost its volume, and who could not take its leave before its Pod was gone, would count for ever.
forget() {
  counted | while read -r id other; do
    # The number may be told late, and a name be known late.
    if [ "$other" != "$own" ] && { is_there "$other" || { sleep 30; is_there "$other"; }; }; then continue; fi
    ctl cluster/kick "$name" "$id"
  done
}
# The last one first, and only while all who stay answer: of two that are left, one that is dead would take the cluster with it.
may_leave() {
  [ "$own" -ge "$(count)" ] && stay=$(counted) || return 1
  while read -r _ other; do [ "$other" -lt "$own" ] && [ -n "$(cluster_of "$other")" ] || return 1; done <<<"$stay"
}
(
  set +e -o pipefail
  until ctl cluster/status "$name" 2>/dev/null | grep -q 'Status: cluster member'; do sleep 1; done
  if [ "$(ovsdb-client needs-conversion "unix:$run.sock" ${schema})" = yes ] &&
    ${isNotNewerThan(schema, 'ovsdb-client get-schema-version "unix:$run.sock" "$name"')}; then
    ovsdb-client convert "unix:$run.sock" ${schema}
  fi
  until forget; may_leave; do sleep 5; done
  # It keeps nothing with which it could come back.
  until ctl cluster/leave "$name"; ovsdb-client --timeout=60 wait "unix:$run.sock" "$name" removed; do sleep 1; done
  rm -f "$file"; ctl exit
) &
exec ovsdb-server -vconsole:info --pidfile=$run.pid --unixctl=$run.ctl --remote=punix:$run.sock --remote=pssl:${port}:0.0.0.0 \\
  --private-key=$tls/tls.key --certificate=$tls/tls.crt --ca-cert=$tls/ca.crt "$file"
`;
}
