/** The API address of Cinder and the claims of its backends, for the services that use them. */

import * as z from 'zod';
import { internalApiUrl, type ApiServiceRef } from '../../clients/api.ts';

export const cinderApiPort = 8776;

/** Returns the cluster-internal URL of the given Cinder's API, including the version. */
export function cinderApiUrl(api: ApiServiceRef): string {
  return `${internalApiUrl(api, 'api', cinderApiPort)}/v3`;
}

export const cinderUid = 42407;

/** Returns the ID of a backend's PersistentVolumeClaim. It is also the name of the backend's directory on that claim. */
export const backendClaimId = (backend: string): string => `volumes-${backend}`;
export const backupClaimId = 'backups';

/** A change of these status fields triggers a reconcile of Nova, which mounts the claims on the compute nodes. */
export const claimStatusFields = {
  claimBackends: z
    .array(z.string().max(32))
    .max(64)
    .optional()
    .describe('Names of the backends that store their volumes on a PersistentVolumeClaim.'),
  volumeNode: z
    .string()
    .max(253)
    .optional()
    .describe('Name of the node that has the ReadWriteOnce backends. It is the only node that can run nova-compute.'),
};

export type ClaimStatus = z.output<z.ZodObject<typeof claimStatusFields>>;
