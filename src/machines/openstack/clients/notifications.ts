/** The oslo.messaging notifications of a service, and the broker that receives them (ADR 23). */

import * as z from 'zod';
import type { Dependency } from '../../engine/kind.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretTemplate } from '../../engine/secret-template.ts';
import { userSecret } from '../../resources/data/secret.ts';
import { celValidations, secretNameField } from '../../resources/field-validation.ts';
import { caFilePath } from '../tls/server-tls.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { dependencyRefField } from '../config/spec-fields.ts';
import { serviceAddress } from './server-addresses.ts';
import { getExternalBrokerUrl } from './external-brokers.ts';
import { amqpsPort } from './messaging.ts';

/** The virtual host in an operator-managed RabbitMQ. It is also the name suffix of the publishers' Secret. */
export const notificationsVhost = 'notifications';

/** Returns the RabbitMQ user that may publish to an exchange, and the Secret key of its password. */
export function publisherLogin(exchange: string): { readonly name: string; readonly key: string } {
  return { name: `${notificationsVhost}_publisher_${exchange}`, key: `${exchange}-publisher` };
}

export const externalNotificationsField = z
  .strictObject({
    secretName: secretNameField().describe(
      'Name of a Secret with the URL of the broker in the key `transport_url` (`rabbit://<user>:<password>@<host>:5671/<vhost>`, without a query). With TLS, the Secret also needs the CA of the broker in the key `ca.crt`.',
    ),
    tls: z.boolean().default(true).describe('Whether the services connect with TLS. Defaults to true.'),
  })
  .optional()
  .describe('External RabbitMQ that receives the notifications. You must limit the size of its queues.');

export const notificationsField = z
  .strictObject({
    rabbitmqRef: dependencyRefField('RabbitMQ', 'rabbitmq')
      .unwrap()
      .optional()
      .describe(
        "Name of a RabbitMQ resource in the same namespace. Its field notifications.exchanges must list this service's exchange.",
      ),
    external: externalNotificationsField,
  })
  .meta(
    celValidations({
      rule: 'has(self.rabbitmqRef) != has(self.external)',
      message: 'notifications must specify exactly one of rabbitmqRef and external',
    }),
  )
  .optional()
  .describe('Broker to which the service sends notifications. If omitted, the service sends none.');

export interface NotificationsSpec {
  readonly notifications?: z.output<typeof notificationsField>;
}

/** Not critical, because a service drops a notification that it cannot send. */
export const notificationsDependency: Dependency<NotificationsSpec> = {
  kind: 'RabbitMQ',
  ref: (cr) => cr.notifications?.rabbitmqRef,
  isAdmitted: (broker) => 'notifications' in broker,
};

/** The user-provided Secret of an external broker. */
export const externalNotificationsSecrets: readonly ManagedResource<NotificationsSpec>[] = [
  userSecret<NotificationsSpec>({
    id: 'notifications-url',
    name: ({ notifications }) => notifications?.external?.secretName,
    key: 'transport_url',
    field: 'notifications.external.secretName',
  }),
  userSecret<NotificationsSpec>({
    id: 'notifications-ca',
    name: ({ notifications: { external } = {} }) => (external?.tls === true ? external.secretName : undefined),
    key: 'ca.crt',
    field: 'notifications.external.secretName',
  }),
];

/**
 * Returns the `[oslo_messaging_notifications]` section.
 *
 * @param exchange The service's `control_exchange`.
 * @param own The options that the service sets itself. Its driver, such as `log`, stays enabled.
 */
export function notificationsSection(
  scope: RenderContext<unknown>,
  exchange: string,
  own?: IniSections[string],
): IniSections[string] {
  const { notifications } = scope.cr.spec as NotificationsSpec;
  if (notifications === undefined) return own ?? { driver: 'noop' };
  const ownDriver = own?.['driver'];
  return {
    ...own,
    driver: { each: [...new Set([...(typeof ownDriver === 'string' ? [ownDriver] : []), 'messagingv2'])] },
    transport_url: [...brokerUrl(scope, exchange), notificationsQuery({ notifications })],
    // By default, a request blocks until the broker returns. One retry replaces a connection that the broker closed.
    retry: 1,
  };
}

/** Returns the query of the URL. Its options override `[oslo_messaging_rabbit]`, which describes the broker for RPC. */
export function notificationsQuery({ notifications }: NotificationsSpec): string {
  const tls = notifications?.external?.tls === false ? 'false' : `true&ssl_ca_file=${caFilePath('notifications')}`;
  return `?rabbit_quorum_queue=true&rabbit_transient_quorum_queue=true&ssl=${tls}`;
}

function brokerUrl(scope: RenderContext<unknown>, exchange: string): SecretTemplate {
  const external = getExternalBrokerUrl(scope, 'notifications');
  if (external !== undefined) return [external];
  const { kind, name } = scope.dependency('notifications');
  const { name: user, key } = publisherLogin(exchange);
  return [
    `rabbit://${user}:`,
    { secret: managedResourceName({ name }, notificationsVhost), key, owner: `${kind}/${name}`, encoding: 'url' },
    `@${serviceAddress(scope, name, amqpsPort)}/${notificationsVhost}`,
  ];
}
