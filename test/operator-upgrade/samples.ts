import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';

/** A sample of this version's, which the last release has to know too, with something besides in its spec. */
export function sample(name: string, spec: object = {}): KubeObject {
  const path = join(import.meta.dirname, '..', '..', 'samples', `${name}.yaml`);
  const object = parse(readFileSync(path, 'utf8')) as KubeObject;
  return { ...object, spec: { ...(object['spec'] as object | undefined), ...spec } };
}
