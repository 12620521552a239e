import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse as parseYaml } from 'yaml';
import { memoizeByIdentity } from '../../src/kube/memoize.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import type { ModelKind } from '../../src/testing/model/specs.ts';
import { cephKeySecrets } from '../support/ceph.ts';
import { clusteredSpecByKind } from '../support/clustered-specs.ts';

/** Returns the kind with the spec of its sample, or its minimal spec if it has no sample, as the fixture. */
export const withFixture = memoizeByIdentity((kind: KindDefinition): ModelKind => {
  const { kind: name, minimalSpec = {} } = kind.declaration;
  const spec = readSampleSpec(name) ?? minimalSpec;
  return { ...kind, fixture: { spec, secrets: 'ceph' in minimalSpec ? cephKeySecrets : [] } };
});

/** Returns the spec of `samples/<kind>.yaml`, or undefined if the file does not exist. */
function readSampleSpec(kind: string): object | undefined {
  const file = join(import.meta.dirname, '../../samples', `${kind.toLowerCase()}.yaml`);
  if (!existsSync(file)) return undefined;
  return (parseYaml(readFileSync(file, 'utf8')) as { spec?: object }).spec ?? {};
}

/** Returns the spec fields for a three-Pod database or broker cluster. The Pods may share a node. */
export function threeMemberSpec(kind: KindDefinition): object {
  return { ...clusteredSpecByKind[kind.declaration.kind]?.(3), spread: 'Preferred' };
}
