import { APPLY_PATCH, apply, get, MERGE_PATCH, patch, post, put, type ConformanceSuite } from '../step.ts';
import {
  configMapObject,
  coreApiPath,
  testGroupPath,
  deploymentObject,
  appsApiPath,
  leaseObject,
  leasesPath,
  memcachedObject,
  operatorGroupPath,
  secretObject,
  widgetObject,
} from './fixtures.ts';

/** Covers server-side apply: creation, conflicts, forced applies and no-op applies. */
export const serverSideApplySuite: ConformanceSuite = {
  name: 'apply',
  scenarios: [
    {
      name: 'apply creates an object and is idempotent',
      steps: [
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '1' }, metadata: { labels: { l: '1' } } }),
        ),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '1' }, metadata: { labels: { l: '1' } } }),
        ),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '2' }, metadata: { labels: { l: '1' } } }),
        ),
        get(coreApiPath('configmaps/x')),
        apply('a', leasesPath('/x'), leaseObject('x', { spec: { holderIdentity: 'me' } })),
        apply('a', leasesPath('/x'), leaseObject('x', { spec: { holderIdentity: 'me' } })),
        apply('a', coreApiPath('secrets/x'), secretObject('x', { stringData: { k: 'v' } })),
        apply('a', coreApiPath('secrets/x'), secretObject('x', { stringData: { k: 'v' } })),
        apply('a', coreApiPath('secrets/x'), secretObject('x', { data: { k: 'dg==' } })),
      ],
    },
    {
      name: 'a conflict names every field and its manager',
      steps: [
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '1', m: '1' }, metadata: { labels: { l: '1' } } }),
        ),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } })),
        apply(
          'b',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '2', m: '2' }, metadata: { labels: { l: '2' } } }),
        ),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '1' } })),
        apply('c', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '3' } })),
        apply('c', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '3' } }), 'force=true'),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '1', m: '1' }, metadata: { labels: { l: '1' } } }),
        ),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '3' } }), 'force=false'),
        get(coreApiPath('configmaps/x')),
      ],
    },
    {
      name: 'a conflict with a manager that used update',
      steps: [
        post(coreApiPath('configmaps?fieldManager=u'), configMapObject('x', { data: { k: '1', m: '1' } })),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } })),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '1' } })),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } }), 'force=true'),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=u'), { data: { k: '5' } }),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } })),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=a'), { data: { k: '7', n: '1' } }),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '8' } }), 'force=true'),
      ],
    },
    {
      name: 'an omitted field is removed unless another manager owns it',
      steps: [
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '1', m: '1', n: '1' } })),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { data: { m: '1' } })),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=u'), { data: { n: '2' } }),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: {} }), 'force=true'),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x')),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x')),
        get(coreApiPath('configmaps/x')),
      ],
    },
    {
      name: 'a manager releases a shared map',
      steps: [
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { metadata: { labels: { a: '1', s: '1' }, annotations: { n: '1' } } }),
        ),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { labels: { b: '1', s: '1' } } })),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { annotations: { n: '1' } } })),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x')),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x')),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { labels: {} } })),
      ],
    },
    {
      name: 'required fields of an apply request',
      steps: [
        patch(APPLY_PATCH, coreApiPath('configmaps/x'), configMapObject('x')),
        patch(APPLY_PATCH, coreApiPath('configmaps/x?fieldManager='), configMapObject('x')),
        apply('a', coreApiPath('configmaps/x'), configMapObject('y')),
        apply('a', coreApiPath('configmaps/x'), secretObject('x')),
        apply('a', coreApiPath('configmaps/x'), { ...configMapObject('x'), apiVersion: 'v2' }),
        apply('a', coreApiPath('configmaps/x'), { apiVersion: 'v1', kind: 'ConfigMap', metadata: {} }),
        apply('a', coreApiPath('configmaps/x'), { kind: 'ConfigMap', metadata: { name: 'x' } }),
        apply('a', coreApiPath('configmaps/x'), { apiVersion: 'v1', metadata: { name: 'x' } }),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { namespace: 'elsewhere' } })),
        apply('a', coreApiPath('configmaps/x'), '{'),
        apply('a', coreApiPath('configmaps/x'), '[]'),
        apply('a', coreApiPath('configmaps/x'), ''),
        apply('a', coreApiPath('configmaps/x'), 'a: b: c'),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { metadata: { managedFields: [{ manager: 'a' }] } }),
        ),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { managedFields: [] } })),
        apply('m'.repeat(129), coreApiPath('configmaps/x'), configMapObject('x')),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=a&force=true'), { data: {} }),
        apply('a', coreApiPath('configmaps/Not_A_Name'), configMapObject('Not_A_Name')),
      ],
    },
    {
      name: 'mismatched types',
      steps: [
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: 1 } })),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: 'text' })),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: null })),
        apply('a', coreApiPath('configmaps/y'), configMapObject('y', { data: { k: null } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { size: 'big' } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [{ count: 1 }] } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [{ name: 'p' }, { name: 'p' }] } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { tags: ['a', 'a'] } })),
      ],
    },
    {
      name: 'unknown fields',
      steps: [
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { bogus: 1 }), 'fieldValidation=Strict'),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { bogus: 1 }), 'fieldValidation=Warn'),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { bogus: 1 }), 'fieldValidation=Ignore'),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { bogus: 1 })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { bogus: 1 } }), 'fieldValidation=Strict'),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { bogus: 1 } }), 'fieldValidation=Warn'),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { bogus: 1 } })),
        apply(
          'a',
          coreApiPath('configmaps/z'),
          'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: z\ndata:\n  k: "1"\n  k: "2"\n',
          'fieldValidation=Strict',
        ),
      ],
    },
    {
      name: 'apply accepts a YAML body',
      steps: [
        apply(
          'a',
          coreApiPath('configmaps/x'),
          'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x\ndata:\n  k: |\n    one\n    two\n',
        ),
        apply(
          'a',
          testGroupPath('widgets/x'),
          'apiVersion: contract.example.com/v1\nkind: Widget\nmetadata: {name: x}\nspec: {size: 5}\n',
        ),
      ],
    },
    {
      name: 'preconditions',
      steps: [
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { resourceVersion: '1' } })),
        apply(
          'a',
          coreApiPath('configmaps/y'),
          configMapObject('y', { metadata: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        ),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '1' } }), '', { as: 'x' }),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '2' }, metadata: { resourceVersion: '{rv:x}' } }),
        ),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '3' }, metadata: { resourceVersion: '{rv:x}' } }),
        ),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { metadata: { resourceVersion: '1' } }),
          'force=true',
        ),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { data: { k: '4' }, metadata: { uid: '{uid:x}' } }),
        ),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', { metadata: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        ),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { resourceVersion: 'word' } })),
      ],
    },
    {
      name: 'a dry-run apply returns the object without storing it',
      steps: [
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '1' } }), 'dryRun=All'),
        get(coreApiPath('configmaps/x')),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '1' } })),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } }), 'dryRun=All'),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } }), 'dryRun=All&force=true'),
        get(coreApiPath('configmaps/x')),
      ],
    },
    {
      name: 'the manager of an update defaults to the user agent',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('x', { data: { k: '1' } }), {
          headers: { 'User-Agent': 'some-program/1.2 (linux)' },
        }),
        put(coreApiPath('configmaps/x?fieldManager=named'), configMapObject('x', { data: { k: '2' } })),
        patch(MERGE_PATCH, coreApiPath('configmaps/x'), { data: { m: '1' } }, { headers: { 'User-Agent': 'other' } }),
        apply('named', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } })),
        apply('named', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '9' } })),
        put(coreApiPath('configmaps/x?fieldManager=named'), configMapObject('x', { data: { k: '2' } })),
      ],
    },
    {
      name: 'an update can set managedFields',
      steps: [
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '1' } }), '', { as: 'x' }),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=u'), { metadata: { managedFields: null } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=u'), { metadata: { managedFields: [{}] } }),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } })),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x', { data: { k: '2' } }), 'force=true'),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=u'), {
          metadata: {
            managedFields: [
              {
                manager: 'given',
                operation: 'Apply',
                apiVersion: 'v1',
                fieldsType: 'FieldsV1',
                fieldsV1: { 'f:data': { 'f:k': {} } },
              },
            ],
          },
        }),
        apply('given', coreApiPath('configmaps/x'), configMapObject('x')),
        put(
          coreApiPath('configmaps/x?fieldManager=u'),
          configMapObject('x', { data: { z: '1' }, metadata: { managedFields: [] } }),
        ),
      ],
    },
    {
      name: 'custom resources: defaults have no manager, and spec changes increment the generation',
      steps: [
        apply('a', testGroupPath('widgets/x'), widgetObject('x')),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { size: 4 } })),
        apply(
          'a',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { size: 4 }, metadata: { labels: { l: '1' } } }),
        ),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { size: 5 } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { size: 5 } }), 'force=true'),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { color: 'green' } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x')),
        apply(
          'a',
          operatorGroupPath('memcacheds/x'),
          memcachedObject('x', { spec: { replicas: 0 } }),
          'fieldValidation=Strict',
        ),
        apply('a', operatorGroupPath('memcacheds/x'), memcachedObject('x', { spec: { replicas: -1 } })),
      ],
    },
    {
      name: 'a Deployment is applied with its defaults',
      steps: [
        apply('a', appsApiPath('deployments/x'), deploymentObject('x', [{ name: 'c', image: 'i' }]), 'dryRun=All'),
        post(
          appsApiPath('deployments?dryRun=All&fieldManager=u'),
          deploymentObject('x', [{ name: 'c', image: 'i', ports: [{ containerPort: 80 }] }]),
        ),
        apply('a', appsApiPath('deployments/x'), deploymentObject('x', []), 'dryRun=All'),
        apply('a', appsApiPath('deployments/x'), deploymentObject('x', [{ name: 'c' }]), 'dryRun=All'),
        apply(
          'a',
          appsApiPath('deployments/x'),
          deploymentObject('x', [{ name: 'c', image: 'i' }], { selector: { matchLabels: { app: 'y' } } }),
          'dryRun=All',
        ),
      ],
    },
  ],
};
