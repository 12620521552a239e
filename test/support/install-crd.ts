import { Builtin, type ResourceType } from '../../src/kube/object.ts';
import type { TestCluster } from './test-cluster.ts';

/**
 * Installs a stub CRD that accepts any spec and status. Use it for APIs that the sandbox lacks, such as Gateway API.
 */
export async function installStubCrd(
  cluster: Pick<TestCluster, 'admin'>,
  { group, kind, plural, version }: ResourceType,
): Promise<void> {
  const anyObjectSchema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  await cluster.admin.create(Builtin.CustomResourceDefinition, {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}`, annotations: { 'api-approved.kubernetes.io': 'unapproved, for a test' } },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural, singular: kind.toLowerCase(), listKind: `${kind}List` },
      versions: [
        {
          name: version,
          served: true,
          storage: true,
          subresources: { status: {} },
          schema: {
            openAPIV3Schema: { type: 'object', properties: { spec: anyObjectSchema, status: anyObjectSchema } },
          },
        },
      ],
    },
  });
}
