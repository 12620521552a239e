import * as z from 'zod';

const defaultScratchSizeGiB = 20;

/** Schema of `spec.scratchSizeGiB`. */
export const scratchSizeField = z
  .int()
  .min(1)
  .max(65_536)
  .optional()
  .describe(
    `Size limit of each scratch volume (emptyDir), in GiB. Kubernetes evicts a Pod that exceeds it. Defaults to ${defaultScratchSizeGiB}.`,
  );

/** Returns the `emptyDir` source for the Pods of a custom resource. */
export function scratchVolumeSource(spec: unknown): { sizeLimit: string } {
  const { scratchSizeGiB = defaultScratchSizeGiB } = (spec ?? {}) as { scratchSizeGiB?: number };
  return { sizeLimit: `${scratchSizeGiB}Gi` };
}
