import * as z from 'zod';
import type { Dependency } from '../../engine/kind.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretTemplate } from '../../engine/secret-template.ts';
import { secretNameField } from '../../resources/field-validation.ts';
import { userSecret } from '../../resources/data/secret.ts';
import { caFilePath } from '../tls/server-tls.ts';
import { dependencyRefField } from '../config/spec-fields.ts';
import { clusterClientTimeouts } from './timeouts.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { getExternalBrokerUrl } from './external-brokers.ts';
import { caBundlePath } from '../../resources/pods/ca-bundle.ts';
import { hasCABundle } from './site-cas.ts';
import { credentialTimestamp } from './credential-timestamp.ts';

/** The spec fields of a service that uses RabbitMQ. */
export const messagingSpecFields = {
  rabbitmqRef: dependencyRefField('RabbitMQ', 'rabbitmq'),
  messageQueue: z
    .strictObject({
      secretName: secretNameField()
        .optional()
        .describe(
          'Name of a Secret with the URL of an external RabbitMQ in the key `transport_url` (`rabbit://USER:PASSWORD@HOST:5672/VHOST`). Each host needs a user, a password and a port, and must not be an IPv6 address. Overrides rabbitmqRef.',
        ),
    })
    .prefault({})
    .describe('Connection to an external RabbitMQ that the operator does not manage.'),
};

export interface MessagingSpec {
  readonly rabbitmqRef: string;
  readonly messageQueue: { readonly secretName?: string | undefined };
}

/**
 * Declares RabbitMQ as the `messaging` dependency. There is no dependency if the spec names the Secret of an external
 * message queue.
 */
export const messagingDependency: Dependency<MessagingSpec> = {
  kind: 'RabbitMQ',
  ref: (cr) => (cr.messageQueue.secretName === undefined ? cr.rabbitmqRef : undefined),
  critical: true,
};

/** Returns the user-provided Secret that holds the transport URL of an external RabbitMQ. */
export function externalMessageQueueSecret<Spec extends MessagingSpec>(): ManagedResource<Spec> {
  return userSecret<Spec>({
    id: 'message-queue-secret',
    name: (cr) => cr.messageQueue.secretName,
    key: 'transport_url',
    field: 'messageQueue.secretName',
  });
}

/** Identifies the managed Secret that holds the passwords of a service's RabbitMQ users. */
export const brokerUserSecretId = 'broker-user';

/** Describes the RabbitMQ users that the operator creates for one service. */
export interface BrokerAccess {
  /** The virtual host. Defaults to the name of the custom resource. */
  readonly vhost?: string;
  /**
   * The RPC topics whose servers are named after a Pod or a random ID. oslo.messaging never deletes the queue
   * `<topic>.<server>`, so a policy expires it. Do not list a topic whose messages must wait for a server to return.
   */
  readonly perProcessTopics?: readonly string[];
  /**
   * Additional RabbitMQ users with limited permissions, besides the service's main user. Maps each user's role name to
   * its `permissions` and `topic-permissions`, in the format of the RabbitMQ management API.
   */
  readonly restrictedRoles?: Readonly<Record<string, object>>;
}

/** Returns true if the operator creates RabbitMQ users for the service. It creates none in an external broker. */
export function hasDedicatedBrokerUser(spec: MessagingSpec): boolean {
  return spec.messageQueue.secretName === undefined;
}

/**
 * Returns the name prefix for a resource's RabbitMQ users. The prefix is unique, because resource names cannot contain
 * `_`.
 */
export function brokerUserNamePrefix<Spec>({ kind, name }: RenderContext<Spec>): string {
  return `${kind.toLowerCase()}_${name}_`;
}

/** Returns the current RabbitMQ user name for a role, and the Secret key of its password. */
export function currentBrokerLogin<Spec>(
  scope: RenderContext<Spec>,
  role: string,
): { readonly name: string; readonly key: string } {
  return {
    name: `${brokerUserNamePrefix(scope)}${role}_${credentialTimestamp(scope, brokerUserSecretId)}`,
    key: `${role}-password`,
  };
}

/** Returns the oslo.messaging `transport_url`, such as `rabbit://user:password@host:5671//`. */
export function messagingTransportUrl<Spec extends MessagingSpec>(
  scope: RenderContext<Spec>,
  { vhost = scope.name }: BrokerAccess,
  role = 'service',
): SecretTemplate {
  const external = getExternalBrokerUrl(scope, 'RPC');
  if (external !== undefined) return [external];
  const { name } = scope.dependency('messaging');
  const hostPart = `@${name}.${scope.namespace}.svc:${amqpsPort}/`;
  const { name: user, key } = currentBrokerLogin(scope, role);
  return [
    `rabbit://${user}:`,
    { secret: managedResourceName(scope, brokerUserSecretId), key, encoding: 'url' },
    `${hostPart}${vhost}`,
  ];
}

/** Returns the name of the Secret with the user name and password of an operator-managed RabbitMQ. */
export function rabbitmqCredentialsSecretName(rabbitmq: string): string {
  return `${rabbitmq}-credentials`;
}

export const amqpsPort = 5671;
export const rabbitmqManagementTlsPort = 15671;
export const rabbitmqMetricsPort = 15_692;

/**
 * Returns the RabbitMQ ports on which the readiness probe expects an open connection. The list is empty for an external
 * broker, because only the user's Secret contains its port.
 */
export function messagingProbePorts<Spec extends MessagingSpec>(scope: RenderContext<Spec>): readonly number[] {
  return scope.cr.spec.messageQueue.secretName === undefined ? [amqpsPort] : [];
}

/**
 * Returns the CA of an external broker, which applies if `extraConfig` enables TLS. The file lacks the public CAs,
 * because oslo.messaging does not verify the host name.
 */
export function externalBrokerTlsOptions(scope: RenderContext<unknown>): IniSections[string] {
  return hasCABundle(scope.cr) ? { ssl_ca_file: caBundlePath } : {};
}

/**
 * Returns the oslo.messaging configuration. It enables quorum queues, the only queue type in RabbitMQ 4 that survives
 * the loss of a broker.
 */
export function messagingConfigSections<Spec>(scope: RenderContext<Spec>): IniSections {
  const ownBroker = { ssl: true, ssl_ca_file: caFilePath('messaging') };
  const tlsOptions = scope.hasDependency('messaging') ? ownBroker : externalBrokerTlsOptions(scope);
  return {
    oslo_messaging_rabbit: {
      rabbit_quorum_queue: true,
      rabbit_transient_quorum_queue: true,
      ...tlsOptions,
      ...clusterClientTimeouts(scope, 'messaging'),
    },
  };
}
