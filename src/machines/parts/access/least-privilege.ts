import { z } from 'zod';

export const leastPrivilege = z
  .boolean()
  .optional()
  .describe(
    'Pods log in to Keystone by an application credential, and to RabbitMQ as a user of their own; both are rotated without a pause. Default: by the password of their user, and as the administrator.',
  );

export interface Privileged {
  readonly leastPrivilege?: boolean | undefined;
}

export function hasLeastPrivilege(spec: unknown): boolean {
  return (spec as Privileged | undefined)?.leastPrivilege === true;
}
