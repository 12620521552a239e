import * as z from 'zod';

/** The condition that summarizes `status.checks`. */
export const checksConditionType = 'ChecksPassing';

/** The field `status.checks` of a kind that tests its APIs as a user. The CLI and the web UI show it first. */
export const checksStatusSchema = z
  .array(
    z.object({
      service: z.string().max(16).describe('Service that the check uses.'),
      name: z.string().max(24).describe('Name of the check, such as read or write.'),
      status: z
        .enum(['Passed', 'Failing', 'Failed', 'Unknown'])
        .describe('Result of the check. A check is Failing for one minute, and then Failed.'),
    }),
  )
  .max(64);

export type ChecksStatus = z.output<typeof checksStatusSchema>;
