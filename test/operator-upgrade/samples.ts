import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';
import { currentOperatorVersion } from './version.ts';

/** Reads a sample manifest of an operator version and merges `spec` into it. */
export function loadSampleManifest(name: string, spec: object = {}, { folder } = currentOperatorVersion): KubeObject {
  const path = join(folder, 'samples', `${name}.yaml`);
  const object = parse(readFileSync(path, 'utf8')) as KubeObject;
  return { ...object, spec: { ...(object['spec'] as object | undefined), ...spec } };
}
