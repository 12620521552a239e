/** The specs of a site with 1,000 compute nodes. */
import { hash } from 'node:crypto';
import { testCeph } from './ceph.ts';
import { inventorySpec } from './inventory.ts';

const range = (length: number): number[] => [...Array(length).keys()];

/** The sections of a control plane whose lists are at their limits. Each node group has the label `rack=INDEX`. */
export const largeControlPlaneSections = {
  networkPolicy: { nodeCIDRs: range(128).map((index) => `${index * 2}.0.0.0/7`) },
  nodeGroups: range(32).map((index) => ({
    name: `rack-${index}`,
    selector: { matchLabels: { rack: String(index) } },
    availabilityZone: `zone-${index % 3}`,
    networkMappings: range(8).map((each) => ({ providerNetwork: `physnet${63 - each}`, bridge: `br-p${each}` })),
    extraConfig: [{ file: 'nova.conf', section: 'DEFAULT', key: 'reserved_host_memory_mb', value: `${4096 + index}` }],
  })),
  neutron: { providerNetworks: range(64).map((index) => ({ name: `physnet${index}` })) },
  ceph: testCeph,
  cinder: { backends: range(32).map((index) => ({ name: `backend-${index}`, pool: `volumes-${index}` })) },
};

/** Returns an inventory in which each project has quotas and its own members. */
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
