import { globSync, readFileSync } from 'node:fs';
import { describe, expect, expectTypeOf, it } from 'vitest';
import type { KeystoneSpec } from './machines/openstack/clients/identity.ts';
import { Builtin, ofType, type KubeObject, type ResourceType } from './kube/object.ts';
import type { Cached, CachedJob, CachedPod, CachedSecret } from './machines/engine/render-context.ts';
import { mariadb } from './machines/openstack/kinds/mariadb/index.ts';
import { keystone } from './machines/openstack/kinds/keystone/index.ts';
import { neutron } from './machines/openstack/kinds/neutron/index.ts';
import { nova } from './machines/openstack/kinds/nova/index.ts';
import { ovnNetwork } from './machines/openstack/kinds/ovn/index.ts';
import type { DatabaseServerStatus } from './machines/openstack/database/database.ts';
import type { OvnConnectionInfo, OvnClientSpec } from './machines/openstack/nodes/ovn-client.ts';

/**
 * Matches a type assertion (`as`) on the `spec` or `status` of an object. The form `cr.spec as NamedType` is
 * deliberately exempt. Code shared by all kinds uses that form to read optional fields of a validated spec.
 */
const untypedRead = /(?:\['(?:spec|status)'\]|\.status|(?<!\bcr)\.spec|\.spec(?= as \{))(?: \?\? \{\})?\)?\s+as\s/;

describe('the check for type assertions on Kubernetes objects', () => {
  it.each([
    "live['spec'] as ServiceSpec",
    "(pod?.['status'] ?? {}) as PodStatus",
    'live.status as WorkloadStatus',
    '(live.spec ?? {}) as ServiceSpec',
    'scope.cr.spec as { image?: string }',
  ])('rejects %s', (code) => {
    expect(code).toMatch(untypedRead);
  });

  it('finds none in the operator', () => {
    const files = globSync('src/**/*.ts', { exclude: ['src/tools/sandbox/**', '**/*.test.ts'] });
    const assertions = files.flatMap((file) =>
      readFileSync(file, 'utf8')
        .split('\n')
        .flatMap((line, index) =>
          untypedRead.test(line) && !/^\s*(\*|\/[/*])/.test(line) ? `${file}:${index + 1}` : [],
        ),
    );
    expect(files.length).toBeGreaterThan(100);
    expect(assertions, 'Read the object through its ResourceType, or narrow it with ofType').toEqual([]);
  });
});

it('ofType returns only an object of the given kind', () => {
  const job: KubeObject = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'a' } };
  expect(ofType(Builtin.Job, job)).toBe(job);
  expect(ofType(Builtin.Pod, job)).toBeUndefined();
});

type ObjectOf<Type> = Type extends ResourceType<infer T> ? T : never;
type SpecOf<Type> = NonNullable<ObjectOf<Type>['spec']>;
type StatusOf<Type> = NonNullable<ObjectOf<Type>['status']>;

// These tests assert types only. A failure appears in `npm run check:types`, not when the tests run.
describe('the type of a read', () => {
  it('has the JSON form of timestamps and reserved words', () => {
    expectTypeOf<StatusOf<typeof Builtin.Job>['startTime']>().toEqualTypeOf<string | undefined>();
    expectTypeOf<keyof NonNullable<SpecOf<typeof Builtin.NetworkPolicy>['ingress']>[number]>().toEqualTypeOf<
      'from' | 'ports'
    >();
  });

  it('reflects the fields that the cache removes', () => {
    expectTypeOf<Cached<ObjectOf<typeof Builtin.Secret>>>().toEqualTypeOf<CachedSecret>();
    expectTypeOf<Cached<ObjectOf<typeof Builtin.Pod>>>().toEqualTypeOf<CachedPod>();
    expectTypeOf<Cached<ObjectOf<typeof Builtin.Job>>>().toEqualTypeOf<CachedJob>();
  });

  it('follows the schemas of a kind, which have the fields that dependent kinds read', () => {
    expectTypeOf<SpecOf<typeof mariadb.type>['galeraEnabled']>().toEqualTypeOf<boolean | undefined>();
    expectTypeOf<SpecOf<typeof keystone.type>['region']>().toEqualTypeOf<KeystoneSpec['region']>();
    expectTypeOf<SpecOf<typeof neutron.type>['ovnRef']>().toEqualTypeOf<OvnClientSpec['ovnRef']>();
    expectTypeOf<StatusOf<typeof nova.type>['computes']>().toEqualTypeOf<string | undefined>();
    expectTypeOf<StatusOf<typeof mariadb.type>>().toExtend<DatabaseServerStatus>();
    expectTypeOf<StatusOf<typeof mariadb.type>['acceptedData']>().toEqualTypeOf<string | undefined>();
    expectTypeOf<StatusOf<typeof ovnNetwork.type>['southboundDBAddresses']>().toEqualTypeOf<
      OvnConnectionInfo['southboundDBAddresses']
    >();
  });
});
