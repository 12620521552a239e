import type { BrokerAccess } from '../../openstack/messaging.ts';

const computeQueuePattern = 'nova|reply_.*|compute.*';
/** Matches the notification queues. The sender of a notification also declares its queue. */
const notificationQueuePattern = '(versioned_)?notifications\\..*';

/**
 * The RabbitMQ users of Nova. Compute nodes run untrusted workloads, so their user can only consume and reply to
 * messages for compute nodes. It cannot read the conductor and scheduler queues, or bind a queue to their topics. This
 * does not fully isolate a compromised node, because nova-conductor trusts all compute nodes.
 */
export const novaBrokerAccess: BrokerAccess = {
  // Nova keeps the default virtual host, because its old and new Pods could not call each other during a move.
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
