import type { BrokerAccess } from '../../clients/messaging.ts';

const computeQueuePattern = 'nova|reply_.*|compute.*';
/** Matches the notification queues. The sender of a notification also declares its queue. */
const notificationQueuePattern = '(versioned_)?notifications\\..*';

/**
 * The RabbitMQ users of Nova. Compute nodes run untrusted workloads, so their user can only consume and reply to
 * messages for compute nodes. It cannot read the conductor and scheduler queues, or bind a queue to their topics. This
 * does not fully isolate a compromised node, because nova-conductor trusts all compute nodes.
 */
export const novaBrokerAccess: BrokerAccess = {
  // Use the default virtual host. Moving Nova to another one would prevent its old and new Pods from calling each other
  // during the rollout.
  vhost: '/',
  restrictedRoles: {
    compute: {
      permissions: {
        configure: `^(${computeQueuePattern}|${notificationQueuePattern}|scheduler_fanout)$`,
        write: `^(${computeQueuePattern}|${notificationQueuePattern}|scheduler_fanout|amq\\.default)$`,
        read: `^(${computeQueuePattern})$`,
      },
      'topic-permissions': {
        exchange: 'nova',
        write: `^(compute|conductor|${notificationQueuePattern})`,
        read: `^(compute|${notificationQueuePattern})`,
      },
    },
  },
};
