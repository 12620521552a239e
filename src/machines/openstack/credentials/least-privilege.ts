import { z } from 'zod';

/** Schema of `spec.leastPrivilege`. */
export const leastPrivilegeField = z
  .boolean()
  .optional()
  .describe(
    'Whether services authenticate to Keystone with application credentials and to RabbitMQ with dedicated users. These credentials can be rotated without downtime. If false, services use their Keystone password and the RabbitMQ administrator account. Defaults to false.',
  );

export interface LeastPrivilegeSpec {
  readonly leastPrivilege?: boolean | undefined;
}

export function isLeastPrivilegeEnabled(spec: unknown): boolean {
  return (spec as LeastPrivilegeSpec | undefined)?.leastPrivilege === true;
}
