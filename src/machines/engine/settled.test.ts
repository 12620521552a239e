import { describe, expect, it } from 'vitest';
import { digest, live, otherDigest, scopeWith } from '../../../test/support/scope.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { kinds } from '../index.ts';
import { defaultSettings } from './settings.ts';
import { settledIn, settledProof } from './settled.ts';

const keystone = kinds.find(({ declaration }) => declaration.kind === 'Keystone')!;
const strange = 'registry.example/keystone:1';

const resource = (settled: Record<string, string>, proof?: string): KubeObject => ({
  ...scopeWith().cr,
  status: {
    machine: {
      version: 1,
      state: 'Ready',
      checkpoint: { completed: settled },
      ...(proof === undefined ? {} : { signature: proof }),
    },
  },
});
const deployment = (image: string, uid: string): KubeObject =>
  live(Builtin.Deployment, 'a-api', {
    metadata: { ownerReferences: [{ apiVersion: 'x', kind: 'Keystone', name: 'a', uid, controller: true }] },
    spec: { template: { spec: { containers: [{ name: 'api', image }] } } },
  });
const seen = (cr: KubeObject, ...objects: readonly KubeObject[]) =>
  settledIn(keystone, cr, { prove: digest, lookup: scopeWith({ objects }).lookup, settings: defaultSettings });

describe('that an image ran before', () => {
  const settled = { api: strange };
  const proof = settledProof(digest, resource(settled), settled);

  it('is believed by the proof of the operator that wrote the status', () => {
    expect(seen(resource(settled, proof))).toEqual(settled);
  });

  it.each([
    { what: 'without a proof', cr: resource(settled) },
    { what: 'with the proof of another key', cr: resource(settled, settledProof(otherDigest, resource({}), settled)) },
    { what: 'with the proof of another record', cr: resource({ api: `${strange}-other` }, proof) },
  ])('is not believed $what', ({ cr }) => {
    expect(seen(cr)).toEqual({});
  });

  it('is trusted without a signature while the image still runs', () => {
    expect(seen(resource(settled), deployment(strange, 'uid-of-a'))).toEqual(settled);
    expect(seen(resource(settled), deployment('other:1', 'uid-of-a'))).toEqual({});
    expect(seen(resource(settled), deployment(strange, 'uid-of-another'))).toEqual({});
  });

  it('needs none where the image is allowed, and is of a child that the kind has', () => {
    const allowed = `${defaultSettings.imagePrefix}/keystone:1`;
    expect(seen(resource({ api: allowed, zzz: allowed }))).toEqual({ api: allowed });
  });
});
