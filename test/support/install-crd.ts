import { Builtin, type ResourceType } from '../../src/kube/object.ts';
import { buildStubCrd } from '../../src/tools/plan/assumptions.ts';
import type { TestCluster } from './test-cluster.ts';

/**
 * Installs a stub CRD that accepts any spec and status. Use it for APIs that the sandbox lacks, such as Gateway API.
 */
export async function installStubCrd(cluster: Pick<TestCluster, 'admin'>, type: ResourceType): Promise<void> {
  await cluster.admin.create(Builtin.CustomResourceDefinition, buildStubCrd(type));
}
