import * as z from 'zod';

/** The limit of the stored text. The operator rejects a larger spec, so every valid spec has a revision. */
export const maxRevisionLength = 524_288;

export const maxListedLosses = 16;

const RequiredApproval = z.object({
  value: z.string().max(64).describe('Internal. Value of the annotation approve-change that releases the held spec.'),
  losses: z
    .array(z.string().max(2048))
    .max(maxListedLosses)
    .describe('Internal. Capabilities that the held spec would remove. Empty if the spec only waits for a backup.'),
});
export type RequiredApproval = z.output<typeof RequiredApproval>;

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
  approval: RequiredApproval.optional().describe('Internal. Set while the newest spec waits for an approval.'),
});
export type AcceptedRevision = z.output<typeof AcceptedRevision>;
