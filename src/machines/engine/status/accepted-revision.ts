import * as z from 'zod';

/** The limit of the stored text. The operator rejects a larger spec, so every valid spec has a revision. */
export const maxRevisionLength = 131_072;

/** The field `status.machine.revision`. */
export const AcceptedRevision = z.object({
  spec: z
    .string()
    .max(maxRevisionLength)
    .describe('Internal. Accepted spec, as JSON. A large spec is compressed with gzip, and encoded in Base64.'),
  signature: z.string().max(64).describe('Internal. Signature that proves that the operator has accepted the spec.'),
  isOutdated: z.boolean().optional().describe('Internal. Set while the newest spec has not passed its checks.'),
  isReady: z
    .boolean()
    .optional()
    .describe('Internal. Set while a held spec is the only reason why the resource is not Ready.'),
});
export type AcceptedRevision = z.output<typeof AcceptedRevision>;
