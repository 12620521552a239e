import { hash, randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import type { Deployment } from '../../../kube/object.ts';
import { readOperatorManifests } from '../installation.ts';
import { buildOperatorObjects } from './operator.ts';

const archive = randomBytes(2_000_000);
const isGuard = ({ kind }: { kind: string }): boolean => /Role|Policy/.test(kind);

it('has the permissions and the policies of the manifests', () => {
  const guards = buildOperatorObjects({}, archive).filter(isGuard);
  expect(guards.length).toBeGreaterThan(20);
  expect(guards).toEqual(readOperatorManifests().filter(isGuard));
});

it('splits the bundle into ConfigMaps of at most 1 MiB, and gives the Pod its digest', () => {
  const objects = buildOperatorObjects({}, archive);
  const parts = objects.flatMap(
    (object) => Object.values((object as { binaryData?: object }).binaryData ?? {}) as string[],
  );
  expect(Math.max(...parts.map(({ length }) => length))).toBeLessThanOrEqual(2 ** 20);
  expect(Buffer.concat(parts.map((part) => Buffer.from(part, 'base64'))).equals(archive)).toBe(true);
  expect((objects.at(-1) as Deployment).spec?.template.spec?.containers[0]?.args).toContain(hash('sha256', archive));
});

it('allows only the images of the selected registry', () => {
  const text = JSON.stringify(buildOperatorObjects({ operatorFlags: '--image-prefix=mirror.test/kolla' }, archive));
  expect(text).toContain('"images":"mirror.test/kolla"');
  expect(text).toContain(`"expression":"'mirror.test/kolla'"`);
  expect(text).not.toContain('quay.io/openstack.kolla');
});

it('refuses a flag that would expose the web UI', () => {
  expect(() => buildOperatorObjects({ operatorFlags: '--web-host=0.0.0.0' }, archive)).toThrow('must not contain');
});
