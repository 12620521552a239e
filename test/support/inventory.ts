import { hash } from 'node:crypto';

/** An inventory for the simulated control plane `c` that needs all three Jobs. */
export const inventorySpec = {
  controlPlaneRef: 'c',
  flavors: [{ name: 'small', vcpus: 1, memorySize: '2Gi' }],
  images: [
    { name: 'linux', sourceURL: 'https://example.org/a', checksum: `sha256:${'0'.repeat(64)}`, diskFormat: 'raw' },
  ],
  projects: [{ name: 'team' }],
  accounts: [{ name: 'ci', project: 'team' }],
};

const range = (length: number): number[] => [...Array(length).keys()];

/** Returns the inventory of a site with 1,000 compute nodes, in which each project has quotas and its own members. */
export function buildLargeInventory(projectCount: number, memberCount: number) {
  const hosts = range(1000).map((index) => `compute-${index}.rack-${index % 40}.cloud.example.org`);
  return {
    ...inventorySpec,
    aggregates: [{ name: 'all', hosts }],
    projects: range(projectCount).map((project) => ({
      name: `research-project-${project}`,
      quotas: { instances: 20, vcpus: 40, memorySize: '80Gi' },
      roleAssignments: range(memberCount).map((member) => ({
        user: `${hash('sha1', `${project} ${member}`).slice(0, 12)}@example.org`,
        role: 'member',
      })),
    })),
    accounts: range(32).map((index) => ({ name: `ci-${index}`, project: `research-project-${projectCount - 1}` })),
  };
}
