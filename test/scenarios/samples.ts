/** Deploys the samples of a source tree. */
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';
import { createCephKeySecrets } from '../support/ceph.ts';
import type { ScenarioContext } from './harness.ts';
import { findPodSpecProblems } from './pod-checks.ts';

// The production sample needs a Gateway controller. See `production-sample.ts`.
// `test/one-server` deploys the sample for one server on real Pods.
const omittedFiles = ['kustomization.yaml', 'controlplane-production.yaml', 'controlplane-one-server.yaml'];

/** Returns the paths of the samples in groups: one for each control plane, and a last one for all standalone kinds. */
export function listSampleGroups(tree: string): { name: string; files: string[] }[] {
  const files = globSync(join(tree, 'samples/*.yaml')).filter((file) => !omittedFiles.includes(basename(file)));
  const controlPlanes = files.filter((file) => basename(file).startsWith('controlplane-')).toSorted();
  return [
    ...controlPlanes.map((file) => ({ name: basename(file), files: [file] })),
    { name: 'all standalone kinds', files: files.filter((file) => !controlPlanes.includes(file)).toSorted() },
  ];
}

export function readManifests(file: string): KubeObject[] {
  return parseAllDocuments(readFileSync(file, 'utf8')).map((document) => document.toJS() as KubeObject);
}

/** Asserts that the samples become Ready, with restricted Pods that have no dangling references. */
export async function expectSamplesToDeploy(ctx: ScenarioContext, files: readonly string[]): Promise<void> {
  await createCephKeySecrets(ctx.harness.client, ctx.namespace);
  const objects = files.flatMap(readManifests);
  for (const { kind, metadata, ...rest } of objects) await ctx.create(kind, metadata.name, rest);
  for (const { kind, metadata } of objects) await ctx.waitForReady(kind, metadata.name, 300);
  const pods = await ctx.list('Pod');
  expect(pods.length).toBeGreaterThan(10);
  const problems = await Promise.all(pods.map((pod) => findPodSpecProblems(pod, (kind, name) => ctx.get(kind, name))));
  expect(problems.flat()).toEqual([]);
}
