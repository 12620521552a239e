/** The parts that RPC and notifications add to a service. */

import type { Dependency } from '../../engine/kind.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RotatableCredential } from '../credentials/credential.ts';
import { rabbitmqUserCredential, rabbitmqUserRemovalJob } from '../credentials/rabbitmq-user.ts';
import {
  externalMessageQueueSecret,
  messagingDependency,
  messagingSpecFields,
  type BrokerAccess,
} from '../clients/messaging.ts';
import { externalNotificationsSecrets, notificationsDependency, notificationsField } from '../clients/notifications.ts';
import type { AnyServiceOptions } from './service-options.ts';

type NotificationOptions = Pick<AnyServiceOptions, 'kind' | 'notificationExchange'>;

/** Returns the exchange to which a service publishes notifications, or undefined if it sends none. */
export function notificationExchangeOf({ kind, notificationExchange }: NotificationOptions): string | undefined {
  return notificationExchange === false ? undefined : (notificationExchange ?? kind.toLowerCase());
}

/** Returns the spec field, the dependency and the Secrets for notifications. All are empty if the service sends none. */
export function notificationsIntegration(options: NotificationOptions) {
  if (notificationExchangeOf(options) === undefined) return { fields: {}, dependencies: {}, secrets: [] };
  return {
    fields: { notifications: notificationsField },
    dependencies: { notifications: notificationsDependency as Dependency<unknown> },
    secrets: externalNotificationsSecrets,
  };
}

/**
 * Returns the spec fields, dependencies, Secrets, credentials and cleanup that a service needs for RabbitMQ. All are
 * empty for a service without RabbitMQ.
 */
export function messagingIntegration(access: BrokerAccess | undefined) {
  if (access === undefined) return { fields: {}, dependencies: {}, secrets: [], credentials: [], cleanUp: [] };
  return {
    fields: messagingSpecFields,
    dependencies: { messaging: messagingDependency as Dependency<unknown> },
    secrets: [externalMessageQueueSecret() as ManagedResource<unknown>],
    credentials: [rabbitmqUserCredential(access) as RotatableCredential<unknown>],
    cleanUp: [rabbitmqUserRemovalJob(access) as ManagedResource<unknown>],
  };
}
