import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';

/**
 * Reads a sample manifest and merges `spec` into it. The result must be valid for both operator versions in the upgrade
 * test.
 */
export function loadSampleManifest(name: string, spec: object = {}): KubeObject {
  const path = join(import.meta.dirname, '..', '..', 'samples', `${name}.yaml`);
  const object = parse(readFileSync(path, 'utf8')) as KubeObject;
  return { ...object, spec: { ...(object['spec'] as object | undefined), ...spec } };
}
