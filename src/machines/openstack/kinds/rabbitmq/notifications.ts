/** The virtual host that receives the notifications of the OpenStack services, with its users and its size limit. */

import * as z from 'zod';
import { Builtin } from '../../../../kube/object.ts';
import { unneeded, type ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { mountBrokerSecretKey, rabbitmqAdminContainer } from '../../credentials/rabbitmq-user.ts';
import { notificationsVhost, publisherLogin } from '../../clients/notifications.ts';
import { generatedSecret, passwordGenerator, secretDigest } from '../../../resources/data/secret.ts';
import { patternStringField, sizeField } from '../../../resources/field-validation.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { minimalResourceRequests, type PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { parseQuantity } from '../../../../kube/quantity.ts';

const defaultQueueSize = '64Mi';

export const maxQueueSizeField = sizeField({ min: '1Mi', max: '10Gi' })
  .optional()
  .describe(
    `Maximum size of the messages in each notification queue, from 1Mi to 10Gi. A full queue drops its oldest messages. Defaults to ${defaultQueueSize}.`,
  );

export const brokerNotificationsField = z
  .strictObject({
    exchanges: z
      .array(patternStringField(32, /^[a-z]+$/, 'each exchange must contain only lowercase letters, such as nova'))
      .min(1)
      .max(24)
      .describe(
        'Exchanges to which services publish. Each one gets its own user. An exchange is the control_exchange of its service, such as nova for Nova and openstack for Cinder.',
      ),
    maxQueueSize: maxQueueSizeField,
  })
  .optional()
  .describe('If set, the broker has the virtual host `notifications`, with users for the services and for a consumer.');

interface Spec extends PodScheduling {
  readonly replicas: number;
  readonly notifications?: z.output<typeof brokerNotificationsField>;
}

type Scope = RenderContext<Spec>;

const consumerId = `${notificationsVhost}-consumer`;
const jobId = `${notificationsVhost}-setup`;
const isUnused = (spec: Spec): boolean => spec.notifications === undefined;
const exchangesOf = (spec: Spec): string[] => [...new Set(spec.notifications?.exchanges)].toSorted();
const publisherKeys = (spec: Spec): string[] => exchangesOf(spec).map((exchange) => publisherLogin(exchange).key);
const passwords = (keys: readonly string[]) => Object.fromEntries(keys.map((key) => [key, passwordGenerator(32)]));

export const notificationSecrets: readonly ManagedResource<Spec>[] = [
  generatedSecret<Spec>({
    id: notificationsVhost,
    keys: (spec) => passwords(publisherKeys(spec)),
    isUnused,
    rotate: { target: notificationsVhost },
    renewal: (scope) => {
      const ref = { namespace: scope.namespace, name: managedResourceName(scope, notificationsVhost) };
      const { digests = {} } = scope.lookup.get(Builtin.Secret, ref) ?? {};
      const missing = publisherKeys(scope.cr.spec).filter((key) => digests[key] === undefined);
      return missing.length === 0 ? {} : { reason: 'adding the password of a new publisher', keys: passwords(missing) };
    },
  }),
  generatedSecret<Spec>({
    id: consumerId,
    keys: passwords(['consumer']),
    isUnused,
    rotate: { target: consumerId },
  }),
];

/**
 * Returns the users in the format of `rabbitmq_admin.py`. An oslo.messaging publisher declares its exchange and the
 * queue `TOPIC.PRIORITY`, and binds them. A binding needs `read` on the exchange, but not on the queue.
 */
function listUsers(scope: Scope) {
  const publishers = exchangesOf(scope.cr.spec).map((exchange) => {
    const declared = String.raw`^(${exchange}|[-\w]+\.(audit|critical|debug|error|info|sample|warn))$`;
    return {
      ...publisherLogin(exchange),
      secret: managedResourceName(scope, notificationsVhost),
      permissions: { permissions: { configure: declared, write: declared, read: `^${exchange}$` } },
    };
  });
  const consumer = {
    name: `${notificationsVhost}_consumer`,
    key: 'consumer',
    secret: managedResourceName(scope, consumerId),
    permissions: { permissions: { configure: '.*', write: '.*', read: '.*' } },
  };
  return [...publishers, consumer];
}

const maxQueueBytes = (spec: Spec): string =>
  String(Math.ceil(parseQuantity(spec.notifications?.maxQueueSize ?? defaultQueueSize) ?? 0));

/** Declares the Job that configures the virtual host once `broker` runs. It runs again if a volume is replaced. */
export function notificationsJob<S extends Spec>(
  broker: ManagedResource<S>,
  image: (scope: RenderContext<S>) => string,
): ManagedResource<S> {
  const job = jobResource<S>({
    id: jobId,
    after: broker,
    inputs: (scope) => {
      const users = listUsers(scope).map((user) => ({ ...user, digest: secretDigest(scope, user) }));
      const pending = users.find(({ digest }) => digest === undefined);
      if (pending !== undefined) {
        const message = `Job/${managedResourceName(scope, jobId)} is waiting for the key '${pending.key}' in Secret/${pending.secret}`;
        return { blocked: { reason: 'Waiting', message, involvedObject: { kind: 'Secret', name: pending.secret } } };
      }
      return {
        users: scope.digest(users.map(({ name, digest }) => `${name}=${digest}`).join()),
        maxQueueBytes: maxQueueBytes(scope.cr.spec),
        data: scope.digest([...new Set(Object.values(scope.checkpoint.volumes))].toSorted().join()),
      };
    },
    container: (scope) => {
      const { resources: _, ...scheduling } = scope.cr.spec;
      const users = listUsers(scope);
      const admin = rabbitmqAdminContainer(scope, scope.name, 'configure');
      return {
        ...admin,
        image: image(scope),
        env: {
          ...admin.env,
          VHOST: notificationsVhost,
          PREFIX: `${notificationsVhost}_`,
          USERS: JSON.stringify(users),
          MAX_QUEUE_BYTES: maxQueueBytes(scope.cr.spec),
        },
        mounts: [...admin.mounts, ...users.map(({ secret, key }) => mountBrokerSecretKey(secret, key))],
        requests: minimalResourceRequests,
        scheduling,
      };
    },
  });
  return optionalResource(job, ({ cr }) => {
    const message = 'The broker receives no notifications';
    // Forget the run while notifications are off, because an administrator may then delete the virtual host.
    if (isUnused(cr.spec)) return { ...unneeded, message, checkpointPatch: { jobs: { [jobId]: undefined } } };
    return cr.spec.replicas === 0 ? message : undefined;
  });
}
