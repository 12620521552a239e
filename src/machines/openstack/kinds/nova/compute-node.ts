import type { ManagedResource, FileTemplates } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { configSourceDigest } from '../../config/config-secret.ts';
import { caFilesByMountPath } from '../../tls/server-tls.ts';
import { qemuVncCertificate, type VncConsoleSpec } from './consoles.ts';
import { renderKollaConfigJsonFiles, kollaPodSpec, type KollaContainer } from '../../pods/kolla-pod.ts';
import { privilegedNodeAgent } from '../../nodes/node-agent.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { getNodeGroup, defaultGroupName, nodeGroupDaemonSets } from '../../nodes/node-groups.ts';
import { withNodeNetworkDiagnosis } from '../../nodes/node-network-diagnosis.ts';
import { policyMounts, withPolicyDigest, type PolicySpec } from '../../service/policy.ts';
import { volumeNodeSelector } from './claim-mounts.ts';
import { computeLauncher } from './compute-launcher.ts';
import { computeGracePeriodSeconds, shutdownEnv } from './shutdown.ts';
import { computeNodeSelector, hypervisorInitContainers, hypervisorMounts, sshClientConfig } from './libvirt.ts';
import { libvirtId } from './migration-credentials.ts';
import { migrationAddressWrapper } from './migration-network.ts';
import { computeConfigKey, type ComputeGroupsSpec } from './node-groups.ts';
import { withSharedDisks } from './shared-disks.ts';
import { novaCeph, type StorageSpec } from './storage.ts';
import { vendorDataConfig, type VendorDataSpec } from './vendor-data.ts';
import { withRestartByRestore } from '../../restore-state.ts';
import { computeNodeId } from './compute-hosts.ts';
import { mountCABundle } from '../../../resources/pods/ca-bundle.ts';
import { getCABundle } from '../../clients/site-cas.ts';
import { sitePatchEnv } from '../../patches/load.ts';

/** The fields of the Nova spec that the compute nodes depend on. */
export interface ComputeNodeSpec extends StorageSpec, VncConsoleSpec, ComputeGroupsSpec, PolicySpec, VendorDataSpec {}

/**
 * Returns true if a policy override affects nova-compute. It evaluates only `network:attach_external_network`, whose
 * default refers to `context_is_admin`, so other overrides need not restart it. Source: `nova/network/neutron.py`.
 */
function computeReadsPolicy({ policyOverrides = {} }: PolicySpec): boolean {
  return ['network:attach_external_network', 'context_is_admin'].some((name) => name in policyOverrides);
}

export function computePolicyMounts(scope: RenderContext<PolicySpec>) {
  return computeReadsPolicy(scope.cr.spec) ? policyMounts(scope, '/etc/nova/nova.conf') : [];
}

export function withComputePolicyDigest(scope: RenderContext<PolicySpec>, configDigest: string): string {
  return computeReadsPolicy(scope.cr.spec) ? withPolicyDigest(scope, configDigest) : configDigest;
}

/** Returns the files, apart from `nova.conf`, that the nova-compute Pods read from the `-node-config` Secret. */
export function computeNodeConfigFiles<Spec extends ComputeNodeSpec>(scope: RenderContext<Spec>): FileTemplates {
  return {
    ...renderKollaConfigJsonFiles([novaComputeContainer(scope, [], defaultGroupName)]),
    [sshClientConfig.file.key]: [sshClientConfig.text],
    ...qemuVncCertificate(scope).files,
    ...novaCeph.files(scope),
  };
}

/** Returns the DaemonSets, one per node group, that run nova-compute on the nodes that are labeled for this Nova. */
export function computeNodeDaemonSet<Spec extends ComputeNodeSpec>(options: {
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  /** Returns the message queue ports. The readiness probe requires a connection to the first one. */
  readonly ports: (scope: RenderContext<Spec>) => readonly number[];
}): ManagedResource<Spec> {
  return nodeGroupDaemonSets<Spec>({
    id: computeNodeId,
    suffix: 'compute',
    isEnabled: (spec, group) => getNodeGroup(spec, group).enabled !== false,
    wrap: (resource, group) =>
      privilegedNodeAgent(
        withNodeNetworkDiagnosis(withRestartByRestore(resource, computeNodeId), computeNodeId, group),
        {
          displayName: 'nova-compute',
          nodeSelector: computeNodeSelector,
        },
      ),
    daemonSet: (group) => ({
      startsAfter: { id: libvirtId },
      image: (scope) => relatedServiceImage(scope, 'nova-api', 'nova-compute'),
      config: (scope, pod) => withComputePolicyDigest(scope, configSourceDigest(scope, options.files, pod)),
      pod: (scope) =>
        kollaPodSpec(scope, {
          nodeSelector: volumeNodeSelector(scope),
          hostNamespaces: 'all',
          gracePeriodSeconds: computeGracePeriodSeconds,
          initContainers: hypervisorInitContainers(scope, getNodeGroup(scope.cr.spec, group).migrationCIDR),
          containers: [novaComputeContainer(scope, options.ports(scope), group)],
        }),
    }),
  });
}

function novaComputeContainer(
  scope: RenderContext<ComputeNodeSpec>,
  [port]: readonly number[],
  group: string,
): KollaContainer {
  const nodeGroup = getNodeGroup(scope.cr.spec, group);
  const vendorData = vendorDataConfig(scope.cr.spec);
  const keysByPath = {
    ...caFilesByMountPath(scope, 'messaging', 'notifications', 'apis'),
    ...novaCeph.mountedFiles(scope.cr.spec),
    ...vendorData.keysByPath,
  };
  // An external broker is the only server outside the cloud to which nova-compute connects with TLS.
  const caBundle = scope.hasDependency('messaging') ? undefined : getCABundle(scope);
  const trust = caBundle && mountCABundle(caBundle);
  return {
    name: 'nova-compute',
    image: relatedServiceImage(scope, 'nova-api', 'nova-compute'),
    command: [...computeLauncher.command, 'nova-compute', '--config-file', '/etc/nova/nova.conf'],
    ...(nodeGroup.migrationCIDR !== undefined && { wrapper: migrationAddressWrapper }),
    files: [
      { key: 'nova-compute.conf', substituteKey: computeConfigKey(group), dest: '/etc/nova/nova.conf', owner: 'nova' },
      ...Object.entries(keysByPath).map(([dest, key]) => ({ key, dest, owner: 'nova' })),
      sshClientConfig.file,
      ...qemuVncCertificate(scope).kollaFileMappings,
    ],
    env: {
      // The host name must equal the OVN chassis name, which is the node name. Otherwise, Neutron cannot bind ports on
      // this host.
      OS_DEFAULT__HOST: { fieldPath: 'spec.nodeName' },
      OS_DEFAULT__MY_IP: { fieldPath: 'status.hostIP' },
      ...computeLauncher.env,
      ...computeLauncher.hypervisorEnv,
      // Migrations and resizes that involve this host can finish during the sleep.
      ...shutdownEnv(scope, 30),
      ...sitePatchEnv(scope),
      ...vendorData.env,
      ...trust?.env,
    },
    scheduling: nodeGroup,
    privileged: true,
    mounts: [...withSharedDisks(scope, hypervisorMounts), ...computePolicyMounts(scope), ...(trust?.mounts ?? [])],
    ...(port === undefined
      ? {}
      : {
          readiness: {
            exec: {
              command: ['sh', '-c', `${computeLauncher.check.join(' ')} && healthcheck_port nova-compute ${port}`],
            },
            periodSeconds: 5,
            timeoutSeconds: 5,
          },
        }),
  };
}
