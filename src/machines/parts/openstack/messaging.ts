import { z } from 'zod';
import type { ManagedResource } from '../../engine/child.ts';
import type { Dependency } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import type { IniSections, SecretTemplate } from '../../engine/text.ts';
import { credentialTimestamp } from '../access/credential.ts';
import { isLeastPrivilegeEnabled, type LeastPrivilegeSpec } from '../access/least-privilege.ts';
import { caFilePath } from '../data/encryption.ts';
import { userSecret } from '../data/secret.ts';
import { objectNameField, dependencyRefField } from '../spec.ts';
import { clusterClientTimeouts } from '../time-outs.ts';

/** Fields of a service that speaks by RabbitMQ. */
export const messagingSpecFields = {
  rabbitmqRef: dependencyRefField('RabbitMQ', 'rabbitmq'),
  messageQueue: z
    .strictObject({
      secretName: objectNameField('a Secret in this namespace')
        .optional()
        .describe(
          'Name of a Secret that contains the URL of an external RabbitMQ in the key `transport_url` (rabbit://user:password@host:5672/vhost). Each host in the URL requires a user, a password and a port. IPv6 addresses are not supported. If this field is set, rabbitmqRef is ignored.',
        ),
    })
    .prefault({})
    .describe('Connection to an external RabbitMQ that the operator does not manage.'),
};

export interface MessagingSpec extends LeastPrivilegeSpec {
  readonly rabbitmqRef: string;
  readonly messageQueue: { readonly secretName?: string | undefined };
}

/** The RabbitMQ, as the peer `messaging`; none where the user named a Secret. */
export const messagingDependency: Dependency<MessagingSpec> = {
  kind: 'RabbitMQ',
  ref: (cr) => (cr.messageQueue.secretName === undefined ? cr.rabbitmqRef : undefined),
  critical: true,
};

/** The Secret that the user named. */
export function externalMessageQueueSecret<Spec extends MessagingSpec>(): ManagedResource<Spec> {
  return userSecret<Spec>({
    id: 'message-queue-secret',
    name: (cr) => cr.messageQueue.secretName,
    key: 'transport_url',
    field: 'messageQueue.secretName',
  });
}

/** Of the Secret with the passwords of a service's own users. */
export const brokerUserSecretId = 'broker-user';

/** Who of a service speaks: computes run what strangers bring, and may do less. */
export type BrokerUserRole = 'service' | 'compute';

export function hasDedicatedBrokerUser(spec: MessagingSpec): boolean {
  return isLeastPrivilegeEnabled(spec) && spec.messageQueue.secretName === undefined;
}

/** With which the names of all its users begin, and those of no other resource: no name of one has `_`. */
export function brokerUserNamePrefix<Spec>({ kind, name }: RenderContext<Spec>): string {
  return `${kind.toLowerCase()}_${name}_`;
}

/** The present user for this role, and the key of its password. */
export function currentBrokerLogin<Spec>(
  scope: RenderContext<Spec>,
  role: BrokerUserRole,
): { readonly name: string; readonly key: string } {
  return {
    name: `${brokerUserNamePrefix(scope)}${role}_${credentialTimestamp(scope, brokerUserSecretId)}`,
    key: `${role}-password`,
  };
}

/** Nova stays where it was, and has that to itself: on the way to another, old and new Pods could not call each other. */
export function brokerVhostName<Spec>({ kind, name }: RenderContext<Spec>): string {
  return kind === 'Nova' ? '/' : name;
}

/** `rabbit://user:password@host:5671//`, for oslo.messaging. */
export function messagingTransportUrl<Spec extends MessagingSpec>(
  scope: RenderContext<Spec>,
  role: BrokerUserRole = 'service',
): SecretTemplate {
  const { secretName } = scope.cr.spec.messageQueue;
  if (secretName !== undefined)
    return [{ secret: secretName, key: 'transport_url', providedBy: 'user', encoding: 'broker' }];
  const { name } = scope.dependency('messaging');
  const hostPart = `@${name}.${scope.namespace}.svc:${amqpsPort}/`;
  if (hasDedicatedBrokerUser(scope.cr.spec)) {
    const { name: user, key } = currentBrokerLogin(scope, role);
    return [
      `rabbit://${user}:`,
      { secret: managedResourceName(scope, brokerUserSecretId), key, encoding: 'url' },
      `${hostPart}${brokerVhostName(scope)}`,
    ];
  }
  const secret = rabbitmqCredentialsSecretName(name);
  return [
    'rabbit://',
    { secret, key: 'username', owner: `RabbitMQ/${name}`, encoding: 'url' },
    ':',
    { secret, key: 'password', owner: `RabbitMQ/${name}`, encoding: 'url' },
    `${hostPart}/`,
  ];
}

/** The Secret with user name and password of a RabbitMQ of ours. */
export function rabbitmqCredentialsSecretName(rabbitmq: string): string {
  return `${rabbitmq}-credentials`;
}

export const amqpPort = 5672;
export const amqpsPort = 5671;
/** Of the management API, by TLS. */
export const rabbitmqManagementTlsPort = 15671;

/** The ports by which a readiness probe knows that the queue is reached; none where only the user's Secret knows. */
export function messagingProbePorts<Spec extends MessagingSpec>(scope: RenderContext<Spec>): readonly number[] {
  return scope.cr.spec.messageQueue.secretName === undefined ? [amqpsPort] : [];
}

/** RabbitMQ 4 has no other queues that outlive a broker. */
export function messagingConfigSections<Spec>(scope: RenderContext<Spec>): IniSections {
  const tlsOptions = scope.hasDependency('messaging') ? { ssl: true, ssl_ca_file: caFilePath('messaging') } : {};
  return {
    oslo_messaging_rabbit: {
      rabbit_quorum_queue: true,
      rabbit_transient_quorum_queue: true,
      ...tlsOptions,
      ...clusterClientTimeouts(scope, 'messaging'),
    },
  };
}
