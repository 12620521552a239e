import { type ManagedResource, unneeded } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { podDisruptionBudget } from '../../../resources/workloads/pdb.ts';
import { infrequentReadiness, minimalResourceRequests } from '../../../resources/pods/pod-spec.ts';
import { memberCountSecret } from '../../clustering/member-count.ts';
import { asset } from '../../../engine/asset.ts';
import { type ServerContainer } from '../../clustering/clusterable-server.ts';
import type { QuorumCluster } from '../../../resources/clustering/membership.ts';
import { electionTimerMs, type OvnTuningSpec } from './tuning.ts';

const startMemberScript = asset(import.meta.url, 'scripts/start_raft_member.sh');
const membershipProbeScript = asset(import.meta.url, 'scripts/raft_probe.sh');

const raftPort = 6643;

/** Declares the member count Secret and the PodDisruptionBudget of a Raft cluster. */
export function raftClusterResources<Spec>(statefulSet: QuorumCluster<Spec>): readonly ManagedResource<Spec>[] {
  const { id, replicas } = statefulSet;
  const whenStandalone = { ...unneeded, message: 'Raft clustering is disabled' };
  return [
    memberCountSecret<Spec>({ id: `${id}-members`, statefulSet, whenStandalone }),
    podDisruptionBudget<Spec>({ workloadId: id, replicas, isQuorumCluster: true }),
  ];
}

/** Returns the container of a Raft member. `id` is the ID of the database's StatefulSet. */
export function raftMemberContainer<Spec extends OvnTuningSpec>(
  standalone: ServerContainer,
  scope: RenderContext<Spec>,
  id: string,
): ServerContainer {
  const probe = { exec: { command: ['sh', '-c', membershipProbeScript] }, timeoutSeconds: 5 };
  const memberCountMount = { path: '/etc/ovn-members', secret: managedResourceName(scope, `${id}-members`) };
  return {
    ...standalone,
    command: ['bash', '-ec', startMemberScript],
    env: { ...standalone.env, ELECTION_TIMER_MS: electionTimerMs(scope.cr.spec) },
    tlsListeners: standalone.tlsListeners.flatMap((listener) => [listener, { ...listener, port: raftPort }]),
    mounts: [...standalone.mounts, memberCountMount],
    // Allow a long startup, because a member may have to wait for the other members.
    startup: { ...probe, periodSeconds: 3, failureThreshold: 86_400 },
    // Failover does not depend on this probe, because clients connect to all members.
    readiness: { ...probe, ...infrequentReadiness },
    // The status quotes the output of this probe.
    servesReadiness: false,
    // Stop the server with `ovs-appctl exit`, which makes a Raft leader transfer its leadership first. On SIGTERM it
    // would exit immediately, and clients would back off until a new leader is elected.
    preStop: ['sh', '-c', 'ovs-appctl --timeout=5 -t "/run/ovn/$DB_FILE_PREFIX"_db.ctl exit || true'],
    // Reserve CPU so that the server can send its Raft heartbeats in time. After a node failure, it competes for
    // CPU with starting replacement Pods.
    requests: { ...minimalResourceRequests, cpu: '100m' },
  };
}
