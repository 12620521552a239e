/** The RabbitMQ options that depend on the memory limit, and those that `spec.extraConfig` can set. */

import { serverOptions, type ServerOptionGroup, type ServerOptionsSpec } from '../../config/server-options.ts';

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
 * Returns the tuning lines of `rabbitmq.conf`. RabbitMQ blocks publishers at 60% of the limit in `memoryLimitEnv`. The
 * memory that it detects itself can be that of the node, so the container could be OOM-killed before the watermark.
 */
export function rabbitmqTuningLines(spec: ServerOptionsSpec): string[] {
  const options = serverOptions(spec);
  return [
    'total_memory_available_override_value = $(MEMORY_LIMIT)',
    ...(absoluteWatermark in options ? [] : ['vm_memory_high_watermark.relative = 0.6']),
    ...Object.entries(options).map((option) => option.join(' = ')),
  ];
}
