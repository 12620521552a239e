import * as z from 'zod';

const messageSchema = z.object({
  /** `rejected` means that another run with the same inputs would fail too. */
  outcome: z.enum(['passed', 'rejected', 'failed']),
  code: z
    .string()
    .regex(/^[a-zA-Z]{1,40}$/)
    .optional(),
  params: z.unknown().optional(),
  /** Free text, which is redacted like a log. */
  message: z.string().optional(),
});

/** The JSON object that a program writes as its termination message. */
export type ResultMessage = z.output<typeof messageSchema>;

/** Returns undefined for any other termination message, such as the end of a log. */
export function parseResultMessage(text = ''): ResultMessage | undefined {
  if (!text.startsWith('{')) return undefined;
  try {
    return messageSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
