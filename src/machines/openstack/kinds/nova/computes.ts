/** The workloads of nova-compute: Pods with the fake driver, or DaemonSets on hypervisor nodes. */

import { type ManagedResource, unneeded } from '../../../engine/managed-resource.ts';
import { shellCommand } from '../../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { perReplicaVolumes } from '../../../resources/data/volume.ts';
import { wrapWithInstances } from '../../../resources/for-each.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { restrictedPodSpec } from '../../../resources/pods/pod-spec.ts';
import { listComponentPods } from '../../../resources/pods/pods.ts';
import { findUnfinishedRollout } from '../../../resources/workloads/outdated.ts';
import { statefulSetResource } from '../../../resources/workloads/stateful-set.ts';
import { configSourceDigest } from '../../config/config-secret.ts';
import { withRestartByRestore } from '../../restore-state.ts';
import { countReadyNodes } from '../../nodes/node-availability.ts';
import { defineNodeRollout } from '../../nodes/rollout-workflow.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { dependencyServers } from '../../clients/server-addresses.ts';
import { messagingProbePorts } from '../../clients/messaging.ts';
import { configFileMounts, kollaVenvBinary, tcpConnectedProbes } from '../../pods/service-container.ts';
import { claimMounts } from './claim-mounts.ts';
import { listMemberHosts, listNodesWithComputePod, listReadyComputeHosts } from './compute-hosts.ts';
import { computeLauncher } from './compute-launcher.ts';
import { computeNodeDaemonSet, computePolicyMounts, withComputePolicyDigest } from './compute-node.ts';
import { novaConfigPath, renderNovaNodeFiles } from './config.ts';
import { allNodes } from './drain-tools.ts';
import { withFakeChassisSidecar } from './fake-chassis.ts';
import { libvirtDaemonSet } from './libvirt.ts';
import { shutdownEnv } from './shutdown.ts';
import type { NovaSpec } from './spec.ts';
import { novaUid, sharedDisks } from './storage.ts';
import { observeResource } from '../../../engine/gate.ts';
import { withVariant } from '../../../resources/refinement.ts';
import { sitePatchEnv } from '../../patches/load.ts';

const computeImage = (scope: RenderContext<NovaSpec>): string => relatedServiceImage(scope, 'nova-api', 'nova-compute');

const fakeComputeStatefulSet = statefulSetResource<NovaSpec>({
  id: 'compute',
  service: (scope) => managedResourceName(scope, 'compute'),
  replicas: fakeComputeReplicas,
  image: computeImage,
  storage: () => ({ size: '1Gi' }),
  isAuxiliary: true,
  config: (scope, pod) => withComputePolicyDigest(scope, configSourceDigest(scope, renderNovaNodeFiles, pod)),
  pod: (scope) => {
    const baseContainer = { image: computeImage(scope), user: novaUid };
    const mounts = [
      ...configFileMounts(scope, { [novaConfigPath]: 'nova-compute.conf' }),
      // nova-compute stores its node UUID in this directory, and that UUID must never change.
      { path: '/var/lib/nova', volume: 'data' },
      ...computePolicyMounts(scope),
    ];
    const probes = tcpConnectedProbes(...messagingProbePorts(scope));
    const isConnected = probes.readiness?.exec?.command ?? [];
    const exec = { command: shellCommand(`${computeLauncher.check.join(' ')} && exec "$@"`, ...isConnected) };
    const pod = restrictedPodSpec(scope, {
      ...baseContainer,
      ...probes,
      startup: { ...probes.startup, exec },
      readiness: { ...probes.readiness, exec },
      // The fake driver resizes or migrates an instance within a few seconds.
      env: { ...computeLauncher.env, ...shutdownEnv(scope, 5), ...sitePatchEnv(scope) },
      mounts,
      name: 'compute',
      servers: dependencyServers(scope, 'messaging'),
      command: [...computeLauncher.command, kollaVenvBinary('nova-compute'), '--config-file', novaConfigPath],
      scheduling: scope.cr.spec,
    });
    return withFakeChassisSidecar(scope, pod, baseContainer);
  },
});
const fakeComputes = withRestartByRestore(fakeComputeStatefulSet);

const libvirtComputes: ManagedResource<NovaSpec> = sharedDisks.hold(
  computeNodeDaemonSet<NovaSpec>({ files: renderNovaNodeFiles, ports: messagingProbePorts }),
);

/** Returns the compute workload that `spec.virtType` selects: either the fake-driver Pods or the libvirt DaemonSet. */
export const selectComputes = (scope: RenderContext<NovaSpec>) =>
  usesFakeDriver(scope) ? fakeComputes : libvirtComputes;

export const activeComputes = withVariant(fakeComputes, selectComputes);

export const computeWorkloads = [
  optionalResource(fakeComputes, (scope) => skipForOtherDriver(scope, true)),
  wrapWithInstances(libvirtComputes, (daemonSet) =>
    optionalResource(daemonSet, (scope) => skipForOtherDriver(scope, false)),
  ),
];

export const libvirt = optionalResource(sharedDisks.hold(libvirtDaemonSet<NovaSpec>()), (scope) =>
  skipForOtherDriver(scope, false),
);
export const volumeMounts = claimMounts<NovaSpec>();
export const nodeRollout = defineNodeRollout([libvirt, libvirtComputes, volumeMounts]);

export const fakeComputeStorage = perReplicaVolumes<NovaSpec>({
  id: 'compute-data',
  component: 'compute',
  statefulSetName: (scope) => managedResourceName(scope, 'compute'),
  replicas: fakeComputeReplicas,
  storage: () => ({ size: '1Gi' }),
});

function fakeComputeReplicas(cr: NovaSpec): number {
  return cr.virtType === 'fake' ? (cr.computeReplicas ?? 1) : 0;
}

export function usesFakeDriver(scope: RenderContext<NovaSpec>): boolean {
  return scope.cr.spec.virtType === 'fake';
}

function skipForOtherDriver(scope: RenderContext<NovaSpec>, requiresFakeDriver: boolean) {
  if (usesFakeDriver(scope) === requiresFakeDriver) return undefined;
  return {
    ...unneeded,
    message: requiresFakeDriver
      ? 'Simulated compute hosts are not needed, because spec.virtType selects a real hypervisor'
      : "The DaemonSets for real hypervisor nodes are not needed, because spec.virtType is 'fake' (simulated compute hosts)",
  };
}

/** Returns the Nova host names of the compute services that must be mapped to the cell. */
export function desiredComputeHosts(scope: RenderContext<NovaSpec>): readonly string[] {
  if (!usesFakeDriver(scope)) return listReadyComputeHosts(scope);
  return Array.from(
    { length: fakeComputeReplicas(scope.cr.spec) },
    (_, ordinal) => `${managedResourceName(scope, 'compute')}-${ordinal}`,
  );
}

export function presentComputeHosts(scope: RenderContext<NovaSpec>): string[] {
  if (!usesFakeDriver(scope)) return listMemberHosts(scope);
  return [...desiredComputeHosts(scope), ...listComponentPods(scope, 'compute').map(({ metadata }) => metadata.name)];
}

export function areComputesSettled(scope: RenderContext<NovaSpec>): boolean {
  const { health, reason, action, isTolerated } = observeResource(scope, activeComputes);
  if (isTolerated !== true && (health !== 'ready' || reason !== 'Available')) return false;
  if (usesFakeDriver(scope)) return true;
  if (scope.lookup.isLoading?.(allNodes) === true) return false;
  // Count the Pods too, because the Pod cache can lag behind the status of the DaemonSets.
  const { ready, total, unreachable = [] } = countReadyNodes(scope, libvirtComputes);
  if (isTolerated === true)
    return (
      findUnfinishedRollout(scope, [libvirtComputes]) === undefined && listNodesWithComputePod(scope).length === total
    );
  return action === undefined && ready + unreachable.length === total;
}
