import * as z from 'zod';

/** Limits the number of node names in the status, which bounds its size. */
export const MAX_LISTED_NODES = 64;

/** The field `status.nodes` of each kind that runs Pods on labeled nodes. The metrics are derived from it. */
export const nodesStatusSchema = z.object({
  ready: z.int().describe('Number of reachable nodes on which the DaemonSet Pods of this custom resource are ready.'),
  total: z
    .int()
    .describe(
      'Number of nodes that should run the DaemonSet Pods of this custom resource, including unreachable nodes.',
    ),
  unreachable: z
    .array(z.string().max(253))
    .max(MAX_LISTED_NODES)
    .optional()
    .describe(`Names of the unreachable nodes. The list contains at most ${MAX_LISTED_NODES} names.`),
});

export type NodesStatus = z.output<typeof nodesStatusSchema>;

/** Returns true if a condition reports that a node agent is disabled because privileged Pods are not permitted. */
export function isPrivilegeMissing({ reason }: { readonly reason: string }): boolean {
  return reason === 'PrivilegedDisabled' || reason === 'NamespaceNotPrivileged';
}
