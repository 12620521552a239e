import { join } from 'node:path';
import type { KubeObject } from '../../src/kube/object.ts';
import { readManifests } from '../scenarios/samples.ts';
import type { OperatorVersion } from './version.ts';

/** Reads all objects in a sample of an operator version. */
export function loadSampleManifests({ folder }: OperatorVersion, name: string): KubeObject[] {
  return readManifests(join(folder, 'samples', `${name}.yaml`));
}

/** Reads the first object in a sample of an operator version, and merges `spec` into it. */
export function loadSampleManifest(version: OperatorVersion, name: string, spec: object = {}): KubeObject {
  const object = loadSampleManifests(version, name)[0]!;
  return { ...object, spec: { ...(object['spec'] as object | undefined), ...spec } };
}
