import { expect, it } from 'vitest';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import { auxiliaryImage, imageFor } from './images.ts';

const kolla = (image: string): string => `quay.io/openstack.kolla/${image}`;
const [first, second] = ['1', '2'].map((digit) => `sha256:${digit.repeat(64)}`);

it.each([
  { digests: { 'keystone-api': second }, image: `keystone-api:2026.2-a@${second}` },
  { digests: { keystone: first }, image: `keystone:2026.2-a@${first}` },
  { digests: { keystone: first, 'keystone-api': second }, image: `keystone-api:2026.2-a@${second}` },
  { digests: { keystone: first, 'keystone-api': second }, running: true, image: `keystone:2026.2-a@${first}` },
  { digests: { 'keystone-api': second }, running: true, image: `keystone-api:2026.2-a@${second}` },
  { digests: { memcached: first }, image: 'keystone-api:2026.2-pin-missing' },
])('selects $image for the digests $digests (former image running: $running)', ({ digests, running, image }) => {
  const scope = createRenderContext({
    spec: { release: '2026.2', imagePins: [{ release: '2026.2', tag: '2026.2-a', digests }] },
    checkpoint: { completed: running ? { api: kolla(`keystone:2026.2-a@${first}`) } : {} },
  });
  expect(imageFor(scope, 'keystone')).toBe(kolla(image));
});

it.each([
  ['site.example/keystone:2026.1-a', 'site.example/httpd:2026.1-a'],
  ['site.example/keystone:2026.2-a', 'site.example/httpd:2026.2-a'],
  ['site.example/keystone-api:2026.2-a', 'site.example/httpd:2026.2-a'],
  ['site.example/identity:2026.2-a', kolla('httpd:2026.2-ubuntu-noble')],
])('runs Apache next to %s from %s', (image, expected) => {
  expect(auxiliaryImage(createRenderContext({ spec: { image } }), 'keystone', 'httpd')).toBe(expected);
});
