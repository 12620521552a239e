/** Connects the services of a control plane to the broker for their notifications. */

import * as z from 'zod';
import { managedResourceName } from '../../../engine/render-context.ts';
import { externalNotificationsField } from '../../clients/notifications.ts';
import { celValidations } from '../../../resources/field-validation.ts';
import { maxQueueSizeField } from '../rabbitmq/notifications.ts';

export const cloudNotificationsField = z
  .strictObject({ external: externalNotificationsField, maxQueueSize: maxQueueSizeField })
  .meta(
    celValidations({
      rule: '!has(self.external) || !has(self.maxQueueSize)',
      message: 'maxQueueSize must not be set together with external. Limit the queues on the external broker',
    }),
  )
  .optional()
  .describe(
    'If set, the services send notifications, such as compute.instance.create.end. An empty object ({}) selects the RabbitMQ of the control plane. A change of the broker restarts the Pods of the services.',
  );

type CloudNotifications = z.output<typeof cloudNotificationsField>;

export function usesOwnBroker(notifications: CloudNotifications): boolean {
  return notifications !== undefined && notifications.external === undefined;
}

/** Returns `spec.notifications` of a service of the control plane `name`. */
export function serviceNotifications(name: string, notifications: CloudNotifications): object | undefined {
  if (usesOwnBroker(notifications)) return { rabbitmqRef: managedResourceName({ name }, 'rabbitmq') };
  return notifications;
}

/** Returns `spec.notifications` of the control plane's RabbitMQ. */
export function brokerNotifications(notifications: CloudNotifications, exchanges: string[]): object | undefined {
  return usesOwnBroker(notifications) ? { ...notifications, exchanges } : undefined;
}
