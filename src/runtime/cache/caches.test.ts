import { describe, expect, it } from 'vitest';
import { namespace, createTestCluster } from '../../../test/support/test-cluster.ts';
import { digest } from '../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import { ownershipSignature } from '../../machines/engine/signature.ts';
import { kinds } from '../../machines/index.ts';
import { Caches } from './caches.ts';
import { ownershipSignatureVerifier, possiblyOwnedFilter, cacheTransform } from './transform.ts';
import { Annotation, MANAGED_BY, openStackOperator } from '../../machines/openstack/operator.ts';

const secret = (name: string, annotations: Record<string, string> = {}, secretNamespace = namespace): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, namespace: secretNamespace, labels: { [Label.managedBy]: MANAGED_BY }, annotations },
});

describe('a flood of unsigned Secrets with the operator label', () => {
  it('is limited to 500 cached objects per namespace and does not displace signed Secrets', async () => {
    const { world, admin, clock, random } = await createTestCluster();
    await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'other' } });
    for (let index = 0; index < 700; index++) await admin.create(Builtin.Secret, secret(`a${index}`));
    const caches = new Caches({
      client: world.client(),
      clock,
      random,
      kinds,
      namespace: undefined,
      transform: cacheTransform(openStackOperator, digest),
      isPossiblyOwned: possiblyOwnedFilter(openStackOperator, digest),
      hasValidSignature: ownershipSignatureVerifier(openStackOperator, digest),
      onError: () => {},
      onVersionRegression: () => {},
    });
    const stop = new AbortController();
    caches.start(stop.signal, () => {});
    const count = () => caches.all(Builtin.Secret).length;
    expect(await clock.advanceUntil(() => count() >= 500, 60_000)).toBe(true);
    const signature = ownershipSignature({ sign: digest, namespace, kind: 'MariaDB', name: 'z' }, 'Secret', 'z-pw');
    await admin.create(Builtin.Secret, secret('b'));
    await admin.create(
      Builtin.Secret,
      secret('z-pw', { [Annotation.owner]: 'MariaDB/z', [Annotation.signature]: signature }),
    );
    await admin.create(Builtin.Secret, secret('c', {}, 'other'));
    await clock.advance(5_000);
    const isCached = (name: string, secretNamespace = namespace) =>
      caches.get(Builtin.Secret, { namespace: secretNamespace, name }) !== undefined;
    expect([isCached('b'), isCached('z-pw'), isCached('c', 'other')]).toEqual([false, true, true]);
    expect(count()).toBe(502);
    stop.abort();
    world.stop();
  });
});
