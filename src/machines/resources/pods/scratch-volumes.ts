import { sizeField } from '../field-validation.ts';

const defaultScratchSize = '20Gi';

/** Schema of `spec.scratchSize`. */
export const scratchSizeField = sizeField({ min: '1Gi', max: '64Ti' })
  .optional()
  .describe(
    `Size limit of each scratch volume (emptyDir), from 1Gi to 64Ti. Kubernetes evicts a Pod that exceeds it. Defaults to ${defaultScratchSize}.`,
  );

/** Returns the `emptyDir` source for the Pods of a custom resource. */
export function scratchVolumeSource(spec: unknown): { sizeLimit: string } {
  const { scratchSize = defaultScratchSize } = (spec ?? {}) as { scratchSize?: string | number };
  return { sizeLimit: String(scratchSize) };
}
