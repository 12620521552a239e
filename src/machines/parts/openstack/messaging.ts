import { z } from 'zod';
import type { Child } from '../../engine/child.ts';
import type { Use } from '../../engine/kind.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Ini, Text } from '../../engine/text.ts';
import { stampOf } from '../access/credential.ts';
import { hasLeastPrivilege, type Privileged } from '../access/least-privilege.ts';
import { authorityPath } from '../data/encryption.ts';
import { given } from '../data/secret.ts';
import { objectName, ref } from '../spec.ts';
import { timeOutsFor } from '../time-outs.ts';

/** Fields of a service that speaks by RabbitMQ. */
export const messagingFields = {
  rabbitmqRef: ref('RabbitMQ', 'rabbitmq'),
  messageQueue: z
    .strictObject({
      secretName: objectName('a Secret in this namespace')
        .optional()
        .describe(
          'Name of a Secret that contains the URL of an external RabbitMQ in the key `transport_url` (rabbit://user:password@host:5672/vhost). Each host in the URL requires a user, a password and a port. IPv6 addresses are not supported. If this field is set, rabbitmqRef is ignored.',
        ),
    })
    .prefault({})
    .describe('Connection to an external RabbitMQ that the operator does not manage.'),
};

export interface MessagingSpec extends Privileged {
  readonly rabbitmqRef: string;
  readonly messageQueue: { readonly secretName?: string | undefined };
}

/** The RabbitMQ, as the peer `messaging`; none where the user named a Secret. */
export const messagingUse: Use<MessagingSpec> = {
  kind: 'RabbitMQ',
  ref: (cr) => (cr.messageQueue.secretName === undefined ? cr.rabbitmqRef : undefined),
  vital: true,
};

/** The Secret that the user named. */
export function messagingSecret<Spec extends MessagingSpec>(): Child<Spec> {
  return given<Spec>({
    id: 'message-queue-secret',
    name: (cr) => cr.messageQueue.secretName,
    key: 'transport_url',
    field: 'messageQueue.secretName',
  });
}

/** Of the Secret with the passwords of a service's own users. */
export const brokerUserId = 'broker-user';

/** Who of a service speaks: computes run what strangers bring, and may do less. */
export type Role = 'service' | 'compute';

export function hasBrokerUser(spec: MessagingSpec): boolean {
  return hasLeastPrivilege(spec) && spec.messageQueue.secretName === undefined;
}

/** With which the names of all its users begin, and those of no other resource: no name of one has `_`. */
export function userPrefix<Spec>({ kind, name }: Scope<Spec>): string {
  return `${kind.toLowerCase()}_${name}_`;
}

/** The present user for this role, and the key of its password. */
export function loginAs<Spec>(scope: Scope<Spec>, role: Role): { readonly name: string; readonly key: string } {
  return { name: `${userPrefix(scope)}${role}_${stampOf(scope, brokerUserId)}`, key: `${role}-password` };
}

/** Nova stays where it was, and has that to itself: on the way to another, old and new Pods could not call each other. */
export function vhostOf<Spec>({ kind, name }: Scope<Spec>): string {
  return kind === 'Nova' ? '/' : name;
}

/** `rabbit://user:password@host:5671//`, for oslo.messaging. */
export function transportUrl<Spec extends MessagingSpec>(scope: Scope<Spec>, role: Role = 'service'): Text {
  const { secretName } = scope.cr.spec.messageQueue;
  if (secretName !== undefined) return [{ secret: secretName, key: 'transport_url', whose: 'user', as: 'broker' }];
  const { name } = scope.peer('messaging');
  const at = `@${name}.${scope.namespace}.svc:${amqpsPort}/`;
  if (hasBrokerUser(scope.cr.spec)) {
    const { name: user, key } = loginAs(scope, role);
    return [`rabbit://${user}:`, { secret: childName(scope, brokerUserId), key, as: 'url' }, `${at}${vhostOf(scope)}`];
  }
  const secret = credentialsOf(name);
  return [
    'rabbit://',
    { secret, key: 'username', of: `RabbitMQ/${name}`, as: 'url' },
    ':',
    { secret, key: 'password', of: `RabbitMQ/${name}`, as: 'url' },
    `${at}/`,
  ];
}

/** The Secret with user name and password of a RabbitMQ of ours. */
export function credentialsOf(rabbitmq: string): string {
  return `${rabbitmq}-credentials`;
}

export const amqpPort = 5672;
export const amqpsPort = 5671;
/** Of the management API, by TLS. */
export const managementPort = 15671;

/** The ports by which a readiness probe knows that the queue is reached; none where only the user's Secret knows. */
export function messagingPorts<Spec extends MessagingSpec>(scope: Scope<Spec>): readonly number[] {
  return scope.cr.spec.messageQueue.secretName === undefined ? [amqpsPort] : [];
}

/** RabbitMQ 4 has no other queues that outlive a broker. */
export function messagingSections<Spec>(scope: Scope<Spec>): Ini {
  const trust = scope.uses('messaging') ? { ssl: true, ssl_ca_file: authorityPath('messaging') } : {};
  return {
    oslo_messaging_rabbit: {
      rabbit_quorum_queue: true,
      rabbit_transient_quorum_queue: true,
      ...trust,
      ...timeOutsFor(scope, 'messaging'),
    },
  };
}
