import * as z from 'zod';

export const leastPrivilegeDescription =
  'Whether OpenStack services use restricted credentials. If true, each service gets its own Keystone application credential and RabbitMQ user, which can be rotated without downtime. If false, each service uses its Keystone password and the shared RabbitMQ administrator account.';

/** Schema of `spec.leastPrivilege`. */
export const leastPrivilegeField = z.boolean().optional().describe(`${leastPrivilegeDescription} Defaults to false.`);

export interface LeastPrivilegeSpec {
  readonly leastPrivilege?: boolean | undefined;
}

export function isLeastPrivilegeEnabled(spec: unknown): boolean {
  return (spec as LeastPrivilegeSpec | undefined)?.leastPrivilege === true;
}
