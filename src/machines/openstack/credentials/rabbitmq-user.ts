import type { ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { cleanupJob } from '../clients/cleanup.ts';
import { dependencyImage } from '../pods/images.ts';
import {
  brokerUserNamePrefix,
  brokerUserSecretId,
  currentBrokerLogin,
  hasDedicatedBrokerUser,
  rabbitmqCredentialsSecretName,
  rabbitmqManagementTlsPort,
  type BrokerAccess,
  type MessagingSpec,
} from '../clients/messaging.ts';
import type { RotatableCredential } from './credential.ts';
import { serviceAddress } from '../clients/server-addresses.ts';
import { pythonProgram } from '../../engine/asset.ts';

const id = brokerUserSecretId;
const serviceRolePermissions = { permissions: { configure: '.*', write: '.*', read: '.*' } };

/** Declares one non-administrative user per role in an operator-managed RabbitMQ. */
export function rabbitmqUserCredential(access: BrokerAccess): RotatableCredential<MessagingSpec> {
  const roles = { service: serviceRolePermissions, ...access.restrictedRoles };
  return {
    id,
    keys: Object.keys(roles).map((role) => `${role}-password`),
    isEnabled: hasDedicatedBrokerUser,
    issuerInputs: (scope) => {
      const { name, object } = scope.dependency('messaging');
      // The data ID identifies RabbitMQ's data volume. If RabbitMQ's status omits the ID, reuse the ID from the Job's
      // last run. This prevents a needless rerun.
      const recordedDataID = scope.checkpoint.jobs[`${id}-grant`]?.['data'] ?? '';
      return { broker: name, data: object?.status?.dataID ?? recordedDataID };
    },
    container: (scope, verb) => userJobContainer(scope, access, verb, roles),
  };
}

/**
 * Declares the `-broker-user-remove` Job, which deletes the service's RabbitMQ users under `deletionPolicy: Delete`.
 */
export function rabbitmqUserRemovalJob(access: BrokerAccess): ManagedResource<MessagingSpec> {
  const grantJobId = `${id}-grant`;
  const removalJob = jobResource<MessagingSpec>({
    id: `${id}-remove`,
    inputs: ({ cr }) => ({ uid: cr.metadata.uid ?? '' }),
    container: (scope) => userJobContainer(scope, access, 'remove', {}),
  });
  const messagePrefix = "The operator did not remove this service's users from RabbitMQ";
  const job = cleanupJob(removalJob, { dependency: 'messaging', setupJobId: grantJobId, messagePrefix });
  return optionalResource(job, (scope) =>
    scope.hasDependency('messaging') && scope.checkpoint.jobs[grantJobId] !== undefined
      ? undefined
      : 'This OpenStack service has no RabbitMQ users that need to be removed',
  );
}

/**
 * Builds the container that manages RabbitMQ users. It mounts the administrator password, so it runs the RabbitMQ image
 * instead of the service's image.
 */
function userJobContainer(
  scope: RenderContext<MessagingSpec>,
  { vhost = scope.name, perProcessTopics }: BrokerAccess,
  verb: string,
  roles: Readonly<Record<string, object>>,
): Omit<ContainerOptions, 'name'> {
  const broker = scope.dependency('messaging');
  const logins = Object.entries(roles).map(([role, permissions]) => ({
    ...currentBrokerLogin(scope, role),
    permissions,
  }));
  const admin = rabbitmqAdminContainer(scope, broker.name, verb);
  return {
    ...admin,
    image: dependencyImage(scope, 'messaging', 'rabbitmq'),
    env: {
      ...admin.env,
      VHOST: vhost,
      PREFIX: brokerUserNamePrefix(scope),
      USERS: JSON.stringify(logins),
      ...(perProcessTopics && { EXPIRING_QUEUES: `^(${perProcessTopics.join('|')})[.]` }),
    },
    mounts: [...admin.mounts, ...logins.map(({ key }) => mountBrokerSecretKey(managedResourceName(scope, id), key))],
  };
}

/** Builds a container that runs a command of `rabbitmq_admin.py` as the administrator of the RabbitMQ named `broker`. */
export function rabbitmqAdminContainer(
  scope: RenderContext<unknown>,
  broker: string,
  verb: string,
): Omit<ContainerOptions, 'name' | 'image'> {
  const address = serviceAddress(scope, broker, rabbitmqManagementTlsPort);
  return {
    user: 42439,
    servers: [address],
    command: ['python3', rabbitmqAdminScript, verb],
    env: { URL: `https://${address}/api` },
    mounts: [
      ...['username', 'password'].map((key) => mountBrokerSecretKey(rabbitmqCredentialsSecretName(broker), key)),
      mountBrokerSecretKey(managedResourceName({ name: broker }, 'tls'), 'ca.crt'),
    ],
  };
}

/** Returns the mount from which `rabbitmq_admin.py` reads a key of a Secret. */
export const mountBrokerSecretKey = (secret: string, key: string) => ({
  path: `/etc/broker/${key}`,
  secret,
  file: key,
});

const rabbitmqAdminScript = pythonProgram(import.meta.url, 'scripts/rabbitmq_admin.py');
