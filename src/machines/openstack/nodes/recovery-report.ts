/** The result of the recovery Job, and its text. */

import * as z from 'zod';

/** What ends each cause: nothing, another run or a person. The texts continue a sentence with "because". */
export const causes = {
  optedOut: ['nothing', 'its owner has set the property recovery=never'],
  unknownHost: ['nothing', 'Nova has no compute host with that name'],
  up: ['retry', 'nova-compute is still running there, so the node is not powered off'],
  capacity: ['retry', 'no other compute node has enough free resources'],
  failed: ['retry', 'its evacuation failed'],
  inUse: ['retry', 'a Ceph client that is not locked out has its disk open'],
  storage: ['retry', 'a request to Ceph or Cinder failed'],
  local: ['person', 'it has a local disk, whose data would be lost'],
  unfenced: ['person', 'the operator cannot prove that the node is locked out of its disks'],
  interrupted: ['person', 'the failure interrupted its migration or deletion'],
  paused: ['person', 'it is paused or suspended. To boot it on another node, evacuate with --restart-paused'],
  restored: ['person', 'no node has confirmed it since a restore. Run kubectl openstack audit'],
  rejected: ['person', 'Nova rejected its evacuation'],
} as const;

const Cause = z.enum(Object.keys(causes) as (keyof typeof causes)[]);

export const HostReport = z.object({
  /** The number of instances that are still on the host. */
  left: z.int(),
  causes: z.array(Cause),
  /** Some of those instances. The log of the Job names all of them. */
  instances: z.array(z.object({ id: z.guid(), cause: Cause })),
});
export type HostReport = z.output<typeof HostReport>;

export function needs(report: HostReport | undefined, remedy: 'retry' | 'person'): boolean {
  return report?.causes.some((cause) => causes[cause][0] === remedy) === true;
}

/** Names the instances that are left on a host, with their causes. */
export function describeReport(host: string, { left, instances, causes: all }: HostReport): string {
  if (left === 0) {
    const [cause] = all;
    return cause ? `Node/${host} is waiting, because ${causes[cause][1]}` : `Node/${host} has no instances left`;
  }
  const unnamed = all.filter((each) => !instances.some(({ cause }) => cause === each)).slice(0, 2);
  const named = instances.map(({ id, cause }) => `Instance ${id} stays, because ${causes[cause][1]}`);
  return [
    `Node/${host} still has ${left} ${left === 1 ? 'instance' : 'instances'}`,
    ...named,
    ...unnamed.map((cause) => `An instance stays, because ${causes[cause][1]}`),
  ].join('. ');
}
