// @module-tag gate
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { resourceTypeOf } from '../scenarios/harness.ts';
import { readManifests } from '../scenarios/samples.ts';
import { createTestCluster, namespace } from '../support/test-cluster.ts';
import { useBaselineTree } from './baseline.ts';

const files = globSync(join(useBaselineTree(), 'samples/{,sandbox/}!(kustomization).yaml'));

it('the CRDs accept every sample of version 0.3.0, and keep all of its fields', async () => {
  expect(files).toHaveLength(25);
  const { admin, stop } = await createTestCluster();
  onTestFinished(stop);
  for (const { stringData, ...object } of files.flatMap(readManifests)) {
    const manifest = { ...object, stringData, metadata: { ...object.metadata, namespace } };
    expect.soft(await admin.create(resourceTypeOf(object.kind), manifest, { dryRun: true })).toMatchObject(object);
  }
});
