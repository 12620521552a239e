import { z } from 'zod';

/** Schema of `spec.leastPrivilege`. */
export const leastPrivilegeField = z
  .boolean()
  .optional()
  .describe(
    'Whether each OpenStack service uses restricted credentials, which can be rotated without downtime. If true, each service uses a Keystone application credential and its own RabbitMQ user. If false, services use their Keystone password and the RabbitMQ administrator account. Defaults to false.',
  );

export interface LeastPrivilegeSpec {
  readonly leastPrivilege?: boolean | undefined;
}

export function isLeastPrivilegeEnabled(spec: unknown): boolean {
  return (spec as LeastPrivilegeSpec | undefined)?.leastPrivilege === true;
}
