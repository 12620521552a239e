import type { V1Probe } from '@kubernetes/client-node';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { podDisruptionBudget } from '../../resources/pdb.ts';
import { minimalResourceRequests, type ContainerMount, type ContainerOptions } from '../../resources/pod-spec.ts';
import { memberCountSecret } from '../../openstack/member-count.ts';
import { ovnCertificateMount, ovnTlsArgs } from '../../openstack/ovn-client.ts';

/** Describes the OVN northbound or southbound database. */
export interface OvnDatabase<Spec> {
  /** The ID of the database's StatefulSet. */
  readonly id: string;
  readonly port: number;
  readonly schema: string;
  /** The prefix of the database's file names, such as `ovnnb`. */
  readonly filePrefix: string;
  /** The OVSDB database name, such as `OVN_Northbound`. */
  readonly name: string;
  readonly replicas: (spec: Spec) => number;
}

/** On scale-down, a Raft member removes itself from the cluster before its Pod is deleted. */
export const raftScaleDownMode = 'selfRemoval';

/** Declares the member count Secret and the PodDisruptionBudget of a Raft cluster. */
export function raftClusterResources<Spec>(
  database: OvnDatabase<Spec>,
  isClustered: (spec: Spec) => boolean,
): readonly ManagedResource<Spec>[] {
  const { id, replicas } = database;
  const whenStandalone = { reason: 'NotNeeded', message: 'Raft clustering is disabled' };
  return [
    memberCountSecret<Spec>({
      id: `${id}-members`,
      statefulSet: { id, replicas, scaleDownMode: raftScaleDownMode },
      isClustered,
      whenStandalone,
    }),
    podDisruptionBudget<Spec>({ workloadId: id, replicas, isQuorumCluster: true }),
  ];
}

/** Returns the container options that a Raft member needs in addition to those of a standalone server. */
export function raftMemberContainer<Spec>(
  database: OvnDatabase<Spec>,
): Pick<ContainerOptions, 'command' | 'startup' | 'readiness' | 'preStop' | 'requests'> {
  return {
    command: ['bash', '-ec', memberScript(database)],
    // Allow a long startup, because a member may have to wait for the other members.
    startup: { ...raftMembershipProbe(database), periodSeconds: 3, failureThreshold: 86_400 },
    readiness: { ...raftMembershipProbe(database), periodSeconds: 5, failureThreshold: 2 },
    // On `exit`, a leader transfers leadership first. On SIGTERM it exits immediately, and clients back off until a new
    // leader is elected.
    preStop: ['sh', '-c', `ovs-appctl --timeout=5 -t /run/ovn/${database.filePrefix}_db.ctl exit || true`],
    // Reserve CPU so that Raft heartbeats are sent every second, even while the Pods of a failed node start on the same
    // node.
    requests: { ...minimalResourceRequests, cpu: '100m' },
  };
}

/** Mounts the member count and the OVN certificate. */
export function raftMemberMounts<Spec>(
  scope: RenderContext<Spec>,
  { id }: OvnDatabase<Spec>,
): readonly ContainerMount[] {
  return [
    { path: '/etc/ovn-members', secret: managedResourceName(scope, `${id}-members`) },
    ovnCertificateMount(scope),
  ];
}

/**
 * Returns a shell condition that is true unless the database has a newer schema than the file `schema`. `printVersion` is a
 * command that prints the database's schema version. A conversion to an older schema deletes the newer tables and columns,
 * and ovsdb-server can serve any schema, so an older image leaves the database as it is.
 */
export function schemaNotNewerShellTest(schema: string, printVersion: string): string {
  return `{ ${printVersion} && ovsdb-tool schema-version ${schema}; } | sort --check=quiet --version-sort`;
}

/**
 * Returns a probe that passes if the server belongs to a cluster with a leader. A connection check is not enough,
 * because a partitioned server still responds.
 */
function raftMembershipProbe<Spec>({ name, filePrefix }: OvnDatabase<Spec>): V1Probe {
  const script = `said=$(ovs-appctl -t /run/ovn/${filePrefix}_db.ctl cluster/status ${name} 2>&1) || { echo "The database server has not started yet. It may be waiting for the other Raft members."; exit 1; }
grep -q '^Status: cluster member' <<<"$said" && ! grep -q '^Leader: unknown' <<<"$said" || { grep -E '^(Status|Leader):' <<<"$said"; exit 1; }`;
  return { exec: { command: ['bash', '-c', script] }, timeoutSeconds: 5 };
}

/**
 * Returns the start script of a Raft member. A member joins the existing cluster. Only member 0 can create a cluster,
 * and only after all other members report that they belong to none. Otherwise, losing its volume would create a second
 * cluster. A standalone database is converted to a cluster and keeps its data.
 */
function memberScript<Spec>({ filePrefix, schema, name, port }: OvnDatabase<Spec>): string {
  return `file=/var/lib/openvswitch/${filePrefix}.db name=${name} run=/run/ovn/${filePrefix}_db
set=\${HOSTNAME%-*} own=\${HOSTNAME##*-} tls=/etc/ovn-transport
domain=$(sed -n 's/^search \\([^ ]*\\).*/\\1/p' /etc/resolv.conf)
count() { cat /etc/ovn-members/count; }
address() { echo "ssl:$set-$1.$set.$domain:6643"; }
others() { for ((i = 0; i < $(count); i++)); do if [ $i != "$own" ]; then echo $i; fi; done; }
until [ -f "$file" ] || [ "$own" -lt "$(count)" ]; do sleep 2; done

# The cluster that a member knows, or nothing; fails where it does not answer.
cluster_of() {
  local said
  said=$(ovsdb-client ${ovnTlsArgs().join(' ')} --timeout=3 --no-headings --format=csv --data=bare dump "ssl:$set-$1.$set.$domain:${port}" _Server Database cid name) || return 1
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
    ${schemaNotNewerShellTest(schema, 'ovsdb-client get-schema-version "unix:$run.sock" "$name"')}; then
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
