/** Groups of compute nodes, and the Job that puts their hosts into availability zones. */

import * as z from 'zod';
import type { ManagedResource, Report } from '../../../engine/managed-resource.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { extraConfigList } from '../../config/extra-config.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import { keystoneDependencyUrl } from '../../clients/identity.ts';
import {
  availabilityZoneField,
  getNodeGroup,
  nameForGroup,
  nodeGroupOf,
  nodeGroupsField,
  type NodeGroupsSpec,
} from '../../nodes/node-groups.ts';
import { configFileMounts, kollaVenvBinary } from '../../pods/service-container.ts';
import { schedulingFields } from '../../config/spec-fields.ts';
import { formatNodeList } from '../../../resources/workloads/daemon-set-rollout.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { isPodReady, listComponentPods } from '../../../resources/pods/pods.ts';
import { apiCABundleEnv } from '../../tls/api-tls.ts';
import { listRegisteredHosts, placementApiUrl, getCellUuid, retainedHostsResult } from './host-jobs.ts';
import { migrationCIDRField } from './migration-network.ts';
import { nodeGroupRestrictedOptions } from './restricted-options.ts';
import { Annotation } from '../../operator.ts';
import { computeNodeId } from './compute-hosts.ts';
import { withReport, skipWhile } from '../../../resources/refinement.ts';
import { warning } from '../../../engine/status/problem.ts';

export const computeExtraConfigField = extraConfigList(['nova.conf'], 16, [
  nodeGroupRestrictedOptions,
  castellanRestrictedOptions,
])
  .optional()
  .describe(
    "Options for nova-compute on the nodes of this group. They override Nova's extraConfig and have the same restrictions, except that device_spec is allowed for PCI passthrough.",
  );

const groupFields = {
  enabled: z.boolean().optional().describe('Whether the nodes run nova-compute. Defaults to true.'),
  availabilityZone: availabilityZoneField.describe(
    'Nova availability zone of the nodes. Nova refuses to change the zone of a host that has instances. Defaults to the zone nova.',
  ),
  resources: schedulingFields.resources.describe(
    'CPU and memory requests and limits of nova-compute. They do not apply to instances.',
  ),
  migrationCIDR: migrationCIDRField,
  extraConfig: computeExtraConfigField,
};

export const novaNodeGroupsField = nodeGroupsField(groupFields).describe(
  'Settings for groups of compute nodes. Must not be set if virtType is fake.',
);

export type ComputeGroupsSpec = NodeGroupsSpec<z.output<z.ZodObject<typeof groupFields>>>;

/** Returns the key of a group's `nova.conf` in the `-config` Secret. */
export function computeConfigKey(group: string): string {
  return `${nameForGroup('nova-compute', group)}.conf`;
}

const zonesJobId = 'availability-zones';

/** The Python program of the Job that puts compute hosts into availability zones. */
export const assignZonesScript = pythonProgram(import.meta.url, 'scripts/assign_zones.py');

/** Returns `HOST=ZONE` for each compute host, separated by spaces. The zone is empty if the group sets none. */
function zonesByHost(scope: RenderContext<ComputeGroupsSpec>): string {
  const registered = new Set<string | undefined>(listRegisteredHosts(scope));
  const entries = listComponentPods(scope, computeNodeId).flatMap((pod) => {
    // Nova rejects a host that has never worked, because it is not mapped to the cell.
    if (!isPodReady(pod) && !registered.has(pod.nodeName)) return [];
    const { availabilityZone = '' } = getNodeGroup(scope.cr.spec, nodeGroupOf(pod));
    return pod.nodeName === undefined ? [] : [`${pod.nodeName}=${availabilityZone}`];
  });
  return [...new Set(entries)].sort().join(' ');
}

function listBlockedHosts(scope: RenderContext<ComputeGroupsSpec>): string[] {
  return Object.keys(retainedHostsResult.read(scope, zonesJobId)?.hosts ?? {});
}

/**
 * Returns the condition `ZonesAssigned=False` if hosts cannot change their availability zone because they have
 * instances. These hosts still work, so Nova stays Ready.
 */
function describeBlockedHosts(scope: RenderContext<ComputeGroupsSpec>): Report {
  const hosts = listBlockedHosts(scope);
  if (hosts.length === 0) return {};
  const message = `Cannot change the availability zone of compute hosts that have instances: ${formatNodeList(hosts)}. Move or delete the instances, and then run 'kubectl openstack retry nova/${scope.name}'`;
  return {
    condition: { type: 'ZonesAssigned', status: 'False', reason: 'ZoneChangeBlocked', message, problem: warning },
  };
}

/** Returns the Job `-availability-zones`, which runs when a host joins the cloud or its zone changes. */
export function availabilityZonesJob<Spec extends ComputeGroupsSpec>(options: {
  /** The Job that maps the hosts to the cell. Nova adds only mapped hosts to an aggregate. */
  readonly after: ManagedResource<Spec>;
  /** Returns true if every compute Pod is ready or tolerated. During a rollout, the list of hosts is incomplete. */
  readonly isComplete: (scope: RenderContext<Spec>) => boolean;
  readonly container: (scope: RenderContext<Spec>) => Pick<ContainerOptions, 'image' | 'user'>;
  readonly apiUrl: (scope: RenderContext<Spec>) => string;
}): ManagedResource<Spec> {
  const job = jobResource<Spec>({
    id: zonesJobId,
    after: options.after,
    inputs: (scope) => {
      // Pass a new value of the `retry` annotation, which reruns the Job, only if a host is still in the wrong zone.
      const retry =
        listBlockedHosts(scope).length > 0
          ? scope.cr.metadata.annotations?.[Annotation.retry]
          : scope.checkpoint.jobs[zonesJobId]?.['retry'];
      return {
        cell: getCellUuid(scope),
        zones: scope.digest(zonesByHost(scope)),
        ...(retry === undefined ? {} : { retry }),
      };
    },
    result: {
      missingMessage: 'the Job did not report whether every compute host is in its availability zone',
      type: retainedHostsResult,
    },
    container: (scope) => ({
      ...options.container(scope),
      command: [kollaVenvBinary('python3'), assignZonesScript],
      env: {
        AUTH_URL: `${keystoneDependencyUrl(scope)}/v3`,
        NOVA_URL: options.apiUrl(scope),
        PLACEMENT_URL: placementApiUrl(scope),
        ZONES: zonesByHost(scope),
        ...apiCABundleEnv(scope),
      },
      mounts: [
        ...configFileMounts(scope, {}),
        {
          path: '/etc/nova/service-password',
          secret: managedResourceName(scope, 'service-password'),
          file: 'password',
        },
      ],
    }),
  });
  const skipped = skipWhile(job, (scope) => {
    const usesZones = scope.cr.spec.nodeGroups?.some(({ availabilityZone }) => availabilityZone !== undefined);
    const isNeeded = (usesZones === true || zonesJobId in scope.checkpoint.jobs) && options.isComplete(scope);
    return isNeeded ? undefined : { message: 'No compute host needs an availability zone at the moment' };
  });
  return withReport(skipped, describeBlockedHosts);
}
