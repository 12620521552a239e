import { readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { allServices, cephServices } from './services.ts';

/** A value for `spec.ceph` in tests that run no Ceph client. */
export const testCeph = { fsid: '11111111-2222-4333-8444-555555555555', monitors: ['192.0.2.1', '192.0.2.2'] };

/** The Secrets that the default Ceph users refer to, without a namespace. */
export const cephKeySecrets = parseAllDocuments(
  readFileSync(new URL('../../samples/sandbox/ceph-keys.yaml', import.meta.url), 'utf8'),
).map((document) => document.toJS() as KubeObject);

/** Creates the Secrets that the default Ceph users of the services refer to. */
export async function createCephKeySecrets(client: KubeClient, namespace: string): Promise<void> {
  for (const secret of cephKeySecrets)
    await client.create(Builtin.Secret, { ...secret, metadata: { ...secret.metadata, namespace } });
}

/** Adds `ceph` to the spec of a service or a control plane if the spec needs that field and does not mention it. */
export function withCephIfUsed<Spec extends object>(spec: Spec): Spec {
  const sections = spec as Readonly<Record<string, { readonly rbd?: unknown } | null | undefined>>;
  const usesRbd = sections['rbd'] || allServices.some(({ service }) => sections[service.name]?.rbd);
  return usesRbd || cephServices.some(({ service }) => sections[service.name]) ? { ceph: testCeph, ...spec } : spec;
}
