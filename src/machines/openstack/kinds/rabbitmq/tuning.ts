/** The RabbitMQ options that depend on `spec.resources`, and those that `spec.extraConfig` can set. */

import { parseQuantity } from '../../../../kube/quantity.ts';
import { serverOptions, type ServerOptionGroup, type ServerOptionsSpec } from '../../config/server-options.ts';
import type { PodScheduling } from '../../../resources/pods/pod-spec.ts';

const absoluteWatermark = 'vm_memory_high_watermark.absolute';

export const rabbitmqOptionGroups: readonly ServerOptionGroup[] = [
  {
    keys: [absoluteWatermark, 'disk_free_limit.absolute'],
    pattern: /^[1-9][0-9]{0,5}[MG]B$/,
    format: 'a size with the unit MB or GB, such as 500MB or 2GB',
  },
  {
    keys: ['heartbeat', 'channel_max', 'num_acceptors.tcp', 'num_acceptors.ssl'],
    pattern: /^[1-9][0-9]{0,3}$/,
    format: 'an integer from 1 to 9999',
  },
  {
    keys: [
      'consumer_timeout',
      'handshake_timeout',
      'ssl_handshake_timeout',
      'collect_statistics_interval',
      'max_message_size',
      'raft.wal_max_size_bytes',
    ],
    // RabbitMQ rejects a `max_message_size` above 512 MiB.
    pattern: /^([1-9][0-9]{3,7}|[1-4][0-9]{8})$/,
    format: 'a number of milliseconds or bytes from 1000 to 499999999',
  },
  // The level `debug` is omitted, because it logs the configuration of the broker.
  { keys: ['log.console.level'], pattern: /^(info|warning|error)$/, format: 'info, warning or error' },
];

/**
 * Returns the tuning lines of `rabbitmq.conf`. If the container has a memory limit, the watermark at which RabbitMQ
 * blocks publishers is an absolute 60% of that limit. A relative watermark can refer to the node's memory, so the
 * container could be OOM-killed before reaching it.
 */
export function rabbitmqTuningLines(spec: ServerOptionsSpec & Pick<PodScheduling, 'resources'>): string[] {
  const limit = parseQuantity(spec.resources?.limits?.['memory']) ?? 0;
  const options = { ...(limit > 0 && { [absoluteWatermark]: Math.floor(limit * 0.6) }), ...serverOptions(spec) };
  return [
    ...(absoluteWatermark in options ? [] : ['vm_memory_high_watermark.relative = 0.4']),
    ...Object.entries(options).map((option) => option.join(' = ')),
  ];
}
