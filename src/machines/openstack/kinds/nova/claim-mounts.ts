/**
 * Mounts the claims of Cinder's backends on the compute nodes (ADR 21). Each has its own DaemonSet, so that a new backend
 * restarts no hypervisor Pod, and an unreachable NFS server does not keep those Pods from starting.
 */

import { pythonProgram } from '../../../engine/asset.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext, type ResolvedDependency } from '../../../engine/render-context.ts';
import type { Finding } from '../../../engine/status/problem.ts';
import { resourcePerName } from '../../../resources/for-each.ts';
import { infrequentReadiness } from '../../../resources/pods/pod-spec.ts';
import { formatNodeList } from '../../../resources/workloads/daemon-set-rollout.ts';
import { daemonSetResource } from '../../../resources/workloads/daemon-set.ts';
import { listLabeledNodes, privilegedNodeAgent, selectNodeByName } from '../../nodes/node-agent.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { kollaPodSpec } from '../../pods/kolla-pod.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { backendClaimId, cinderUid, type ClaimStatus } from '../cinder/client.ts';
import { computeNodeSelector, type LibvirtSpec } from './libvirt.ts';

type Scope = RenderContext<LibvirtSpec>;

const mountScript = pythonProgram(import.meta.url, 'scripts/mount_claim.py');

function getCinder(scope: Scope) {
  const cinder: ResolvedDependency<unknown, ClaimStatus>['object'] =
    scope.hasDependency('volumes') && scope.cr.spec.virtType !== 'fake'
      ? scope.dependency('volumes').object
      : undefined;
  return cinder && { metadata: cinder.metadata, ...cinder.status };
}

/** Selects the compute nodes that can attach every volume. */
export function volumeNodeSelector(scope: Scope): Record<string, string> {
  const node = getCinder(scope)?.volumeNode;
  return { ...computeNodeSelector(scope), ...(node !== undefined && selectNodeByName(scope, node)) };
}

/** Returns the nodes that have the compute label, but do not run nova-compute because of a ReadWriteOnce backend. */
export function listRefusedNodes(scope: Scope): string[] {
  const node = getCinder(scope)?.volumeNode;
  const labeled = node === undefined ? [] : listLabeledNodes(scope, 'compute').map(({ metadata }) => metadata.name);
  return labeled.filter((name) => name !== node).sort();
}

export function describeRefusedNodes(scope: Scope): Finding[] {
  const [nodes, cinder] = [listRefusedNodes(scope), getCinder(scope)];
  if (nodes.length === 0) return [];
  const message = `nova-compute does not run on ${formatNodeList(nodes)}, because Cinder/${cinder?.metadata.name} has a ReadWriteOnce backend on Node/${cinder?.volumeNode}. Move the volumes to a ReadWriteMany or Ceph backend and remove that backend, or remove the compute label from the other nodes`;
  return [{ id: 'single-node-storage', reason: 'SingleNodeStorage', severity: 'Warning', message }];
}

export function claimMounts<Spec extends LibvirtSpec>(): ManagedResource<Spec> {
  const image = (scope: Scope) => relatedServiceImage(scope, 'nova-api', 'nova-compute');
  const pod = (scope: Scope, claim: string) => {
    const heartbeat = '/tmp/heartbeat';
    const probe = { exec: { command: ['sh', '-c', `find ${heartbeat} -mmin -1 | grep -q .`] }, timeoutSeconds: 5 };
    const container = {
      name: 'mount',
      image: image(scope),
      script: `exec ${kollaVenvBinary('python3')} ${mountScript}`,
      env: {
        SOURCE: `/mnt/${claim}/data`,
        TARGET: `/var/lib/nova/claims/${claim}`,
        CINDER_UID: String(cinderUid),
        HEARTBEAT_FILE: heartbeat,
      },
      privileged: true,
      mounts: [
        { path: '/var/lib/nova', shared: true },
        { path: '/mnt', claim: managedResourceName(getCinder(scope)?.metadata ?? scope, claim) },
        { path: '/tmp', empty: true },
      ],
      startup: { ...probe, periodSeconds: 2, failureThreshold: 2 ** 30 },
      readiness: { ...probe, ...infrequentReadiness },
    } as const;
    return kollaPodSpec(scope, { nodeSelector: volumeNodeSelector(scope), containers: [], sidecars: [container] });
  };
  return resourcePerName<Spec>({
    id: 'mount',
    names: (_, scope) => getCinder(scope)?.claimBackends ?? [],
    removalMessage: 'Cinder no longer has this backend',
    resourceFor: (id, backend) =>
      privilegedNodeAgent(
        daemonSetResource<Spec>({
          id,
          image,
          isNodeLocal: true,
          isAuxiliary: true,
          pod: (scope) => pod(scope, backendClaimId(backend)),
        }),
        { displayName: 'The mount of the volumes', nodeSelector: computeNodeSelector },
      ),
  });
}
