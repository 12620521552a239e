/** The egress policy of Glance, which must also allow its image stores (ADR 16). */

import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { listMonitorAddresses } from '../../ceph/spec.ts';
import { serviceEgressPolicy } from '../../service/egress.ts';
import { serverEgressRule } from '../../../resources/network/http-proxy.ts';
import { findOutdated } from '../../../resources/workloads/outdated.ts';
import type { GlanceSpec } from './spec.ts';

const defaultMonitorPorts = [3300, 6789];
/** The defaults of Ceph's `ms_bind_port_min` and `ms_bind_port_max`, for OSDs and managers. */
const daemonPorts = { port: 6800, endPort: 7568 };

/** The rule has no address, because clients get the addresses of the daemons from the monitors. */
function cephRule(monitors: readonly string[]): object {
  const configured = monitors
    .map((monitor) => Number(/:(\d+)$/.exec(monitor)?.[1]))
    .filter((port) => port > 0 && port < 2 ** 16);
  const monitorPorts = [...new Set([...defaultMonitorPorts, ...configured])].map((port) => ({ port }));
  return { ports: [...monitorPorts, daemonPorts].map((range) => ({ protocol: 'TCP', ...range })) };
}

function s3Rules(endpoint: string): object[] {
  const url = URL.parse(endpoint);
  // The S3 check reports an endpoint that is not usable.
  if (url === null || url.port === '0') return [];
  const [, namespace] = /^[^.]+\.([^.]+)\.svc(?:\.|$)/.exec(url.hostname) ?? [];
  if (namespace === undefined)
    return [serverEgressRule(url.hostname, Number(url.port) || (url.protocol === 'https:' ? 443 : 80))];
  // A policy applies to the target port of a Service, which the URL does not show.
  return [{ to: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } } }] }];
}

export function glanceEgressPolicy(deployed: readonly ManagedResource<GlanceSpec>[]): ManagedResource<GlanceSpec> {
  const api = deployed.filter(({ id }) => id === 'api');
  return serviceEgressPolicy<GlanceSpec>({
    rules: ({ ceph, s3 }) => [
      ...(ceph ? [cephRule(listMonitorAddresses(ceph))] : []),
      ...(s3 ? s3Rules(s3.endpoint) : []),
    ],
    hasOutdatedPods: (scope) => findOutdated(scope, api) !== undefined,
  });
}
