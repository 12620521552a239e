import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { KubeObject } from '../../src/kube/object.ts';

/** Returns the path of a Prometheus binary. Downloads it if it is missing. */
export function prometheusTool(name: 'prometheus' | 'promtool'): string {
  return join(execFileSync('bash', ['cluster/prometheus.sh'], { encoding: 'utf8' }).trim(), name);
}

/**
 * Imitates the kubelet's volume metrics, which the simulated nodes lack. The PVCs in `nearlyFull` have 10% free space,
 * and the others have 50%. The names and labels are from https://kubernetes.io/docs/reference/instrumentation/metrics/.
 */
export function kubeletVolumeMetrics(claims: readonly KubeObject[], nearlyFull: readonly string[] = []): string {
  const lines = claims.flatMap(({ metadata: { namespace, name } }) => {
    const labels = `{namespace="${namespace}",persistentvolumeclaim="${name}"}`;
    return [
      `kubelet_volume_stats_capacity_bytes${labels} 1000`,
      `kubelet_volume_stats_available_bytes${labels} ${nearlyFull.includes(name) ? 100 : 500}`,
    ];
  });
  return `${lines.join('\n')}\n`;
}

/** Imitates one series of each metric of a healthy monitor. `values` replaces the values, by metric name. */
export function monitorMetrics(values: Readonly<Record<string, number>> = {}): string {
  const series = [
    ['openstack_check_passed', 'service="nova",check="read"', 1],
    ['openstack_check_duration_seconds', 'service="nova",check="read"', 0.1],
    ['openstack_service_up', 'service="nova",binary="nova-compute",host="compute-1"', 1],
    ['openstack_capacity', 'resource="VCPU"', 100],
    ['openstack_usage', 'resource="VCPU"', 50],
    ['openstack_spare_capacity', 'resource="VCPU"', 25],
    ['openstack_volume_pool_capacity_bytes', 'pool="rbd"', 100],
    ['openstack_volume_pool_free_bytes', 'pool="rbd"', 50],
    ['openstack_instances', 'status="active"', 1],
    ['openstack_volumes', 'status="available"', 1],
  ] as const;
  return series.map(([name, labels, value]) => `${name}{${labels}} ${values[name] ?? value}\n`).join('');
}
