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
