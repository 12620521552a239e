import * as z from 'zod';
import { MAX_LISTED_NODES } from './nodes.ts';

/** Something that a custom resource offers to its users. It is an entry of `status.capabilities` (ADR 9). */
export const Capability = z.object({
  name: z.string().max(128).describe('Name of the capability.'),
  type: z
    .enum(['Nodes', 'Service', 'Data'])
    .describe('Nodes if the members depend on the labels and addresses of nodes, and Data if they are stored data.'),
  count: z.int().min(0).describe('Number of members that are usable now.'),
  members: z
    .array(z.string().max(512))
    .max(MAX_LISTED_NODES)
    .optional()
    .describe('Names of the members. Omitted if they are interchangeable or too many.'),
});
export type Capability = z.output<typeof Capability>;

/** The status field of each kind that declares `capabilities`. */
export const capabilitiesField = z
  .array(Capability)
  .max(512)
  .optional()
  .describe('What the resource offers now. A plan shows how a change affects this list.');

/** Returns a capability. Pass a number if one member can replace another, and otherwise the names of the members. */
export function buildCapability(
  name: string,
  type: Capability['type'],
  members: number | readonly string[],
): Capability {
  if (typeof members === 'number') return { name, type, count: members };
  const names = [...new Set(members)].toSorted();
  return { name, type, count: names.length, members: names };
}

/** Lists of nodes change often, so the status has a lower limit for them. */
const maxNamedNodes = 16;

/** Omits a long list of members, so that the size of the status does not grow with the cluster. */
export function toStatusCapability(capability: Capability): Capability {
  const { members = [], ...counted } = capability;
  return members.length > (capability.type === 'Nodes' ? maxNamedNodes : MAX_LISTED_NODES) ? counted : capability;
}

/** Returns the names of the members that only `before` has. A missing capability has no members. */
export function listLostMembers(before: Capability, after: Capability | undefined): string[] {
  const kept = after === undefined ? [] : after.members;
  return before.members?.filter((member) => kept?.includes(member) === false) ?? [];
}

/** Returns a phrase such as "Gateways: 3 → 0" or "Stored data: 9 → 8 (loses Wiki/main)". */
export function describeLoss(name: string, before: number, after: number, lost: readonly string[]): string {
  const names = [...lost.slice(0, 3), ...(lost.length > 3 ? [`${lost.length - 3} more`] : [])].join(', ');
  return `${name}: ${before} → ${after}${names === '' ? '' : ` (loses ${names})`}`;
}
