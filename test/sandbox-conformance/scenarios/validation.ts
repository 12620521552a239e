import { apply, get, MERGE_PATCH, patch, post, put, type ScenarioStep, type ConformanceSuite } from '../step.ts';
import {
  testGroupPath,
  memcachedObject,
  buildKubeObject,
  operatorGroupPath,
  ruleObject,
  thingObject,
  widgetObject,
} from './fixtures.ts';

const createWidget = (spec: unknown, rest: object = {}): ScenarioStep =>
  post(testGroupPath('widgets?dryRun=All'), widgetObject('x', { spec, ...rest }));
const createRule = (spec: unknown): ScenarioStep => post(testGroupPath('rules?dryRun=All'), ruleObject('x', { spec }));
const createKeystone = (spec: object): ScenarioStep =>
  post(
    operatorGroupPath('keystones?dryRun=All'),
    buildKubeObject('openstack.k8s.io/v1alpha1', 'Keystone', 'x', { spec }),
  );
const createMariaDB = (spec: object): ScenarioStep =>
  post(
    operatorGroupPath('mariadbs?dryRun=All'),
    buildKubeObject('openstack.k8s.io/v1alpha1', 'MariaDB', 'x', { spec }),
  );

/** Covers defaulting, pruning and validation of custom resources, including the error messages. */
export const crdValidationSuite: ConformanceSuite = {
  name: 'validation',
  scenarios: [
    {
      name: 'types',
      steps: [
        createWidget({ size: '3' }),
        createWidget({ size: 3.5 }),
        createWidget({ size: 4.0 }),
        createWidget({ color: 1 }),
        createWidget({ enabled: 'true' }),
        createWidget({ tags: 'a' }),
        createWidget({ tags: [1, 'a', true] }),
        createWidget({ labels: [] }),
        createWidget({ labels: { a: 1 } }),
        createWidget({ limits: { cpu: 5 } }),
        createWidget({ nested: 'x' }),
        createWidget({ ratio: '0.5' }),
        createWidget({ ratio: 1 }),
        createWidget('text'),
        createWidget([]),
        createWidget({ port: 80 }),
        createWidget({ port: 'http' }),
        createWidget({ port: 1.5 }),
        createWidget({ port: true }),
        createWidget({ parts: { name: 'x' } }),
        createWidget({ parts: ['x'] }),
        createWidget({ size: 99999999999 }),
      ],
    },
    {
      name: 'values',
      steps: [
        createWidget({ size: 0 }),
        createWidget({ size: 11 }),
        createWidget({ ratio: -0.5 }),
        createWidget({ ratio: 1.01 }),
        createWidget({ color: 'pink' }),
        createWidget({ color: '' }),
        createWidget({ code: 'a' }),
        createWidget({ code: 'abcdefghi' }),
        createWidget({ code: 'ABC' }),
        createWidget({ code: 'A' }),
        createWidget({ code: 'éé' }),
        createWidget({ when: 'yesterday' }),
        createWidget({ when: '2020-01-01T00:00:00Z' }),
        createWidget({ tags: ['a', 'b', 'c', 'd'] }),
        createWidget({ tags: ['a', 'a'] }),
        createWidget({ steps: [] }),
        createWidget({ labels: { a: '1', b: '2', c: '3', d: '4' } }),
        createWidget({ labels: { a: '123456' } }),
        createWidget({ parts: [{}] }),
        createWidget({ parts: [{ name: 'p' }, { name: 'q' }, { name: 'p' }] }),
        createWidget({ pair: {} }),
        createWidget({ pair: { left: 'l' } }),
        createWidget({ size: 0, color: 'pink', code: 'A', pair: {}, tags: ['a', 'a'] }),
        createWidget({}, { status: { phase: 'Sideways' } }),
      ],
    },
    {
      name: 'nulls',
      steps: [
        createWidget(null),
        createWidget({ note: null }),
        createWidget({ size: null }),
        createWidget({ plain: null }),
        createWidget({ tags: null }),
        createWidget({ nested: null }),
        createWidget({ nested: { deep: null } }),
        createWidget({ labels: { a: null } }),
        createWidget({ parts: [null] }),
        createWidget({ parts: [{ name: null }] }),
        createWidget({ free: { x: null } }),
      ],
    },
    {
      name: 'defaults',
      steps: [
        post(testGroupPath('widgets?dryRun=All'), widgetObject('x')),
        createWidget({}),
        createWidget({ parts: [{ name: 'p' }, { name: 'q', count: 0 }], steps: [{}], limits: { cpu: {} } }),
        createWidget({ nested: {} }),
        createWidget({ nested: { deep: {} } }),
        createWidget({ nested: { plain: 'p' } }),
        post(operatorGroupPath('memcacheds?dryRun=All'), memcachedObject('x', { spec: {} })),
        post(operatorGroupPath('memcacheds?dryRun=All'), memcachedObject('x')),
      ],
    },
    {
      name: 'pruning',
      steps: [
        createWidget({ bogus: 1, nested: { bogus: 1, deep: { bogus: 1 } }, parts: [{ name: 'p', bogus: 1 }] }),
        createWidget({ free: { any: { thing: [1, { x: 'y' }] }, known: 1 } }),
        createWidget({ free: { known: 'not a number' } }),
        createWidget({ limits: { cpu: { bogus: 1 } }, frozen: { any: 'key' } }),
        createWidget({}, { bogus: 1, metadata: { bogus: 1, labels: { l: '1' } } }),
        post(
          testGroupPath('things?dryRun=All'),
          thingObject('x', { any: { thing: 1 }, spec: 'text', metadata: { bogus: 1 } }),
        ),
        post(testGroupPath('widgets?dryRun=All'), widgetObject('x', { metadata: { labels: { 'bad key': 'v' } } })),
        post(testGroupPath('widgets?dryRun=All'), widgetObject('x', { metadata: { labels: { a: 'bad value!' } } })),
        post(testGroupPath('widgets?dryRun=All'), widgetObject('x', { metadata: { annotations: { 'bad key': 'v' } } })),
        post(testGroupPath('widgets?dryRun=All'), widgetObject('x', { metadata: { labels: { a: 1 } } })),
        post(testGroupPath('widgets?dryRun=All'), widgetObject('x', { metadata: { finalizers: ['nope'] } })),
        post(
          testGroupPath('widgets?dryRun=All'),
          widgetObject('x', {
            metadata: { ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: '' }] },
          }),
        ),
      ],
    },
    {
      name: 'the status is written through its subresource',
      steps: [
        post(testGroupPath('widgets'), widgetObject('x', { status: { ready: 1 } }), { as: 'x' }),
        patch(MERGE_PATCH, testGroupPath('widgets/x'), { spec: { size: 4 }, status: { ready: 2 } }),
        patch(MERGE_PATCH, testGroupPath('widgets/x/status'), {
          spec: { size: 5 },
          metadata: { labels: { l: '1' } },
          status: { ready: 3, bogus: 1 },
        }),
        patch(MERGE_PATCH, testGroupPath('widgets/x/status'), { status: { ready: 'x', phase: 'Sideways' } }),
        patch(MERGE_PATCH, testGroupPath('widgets/x/status'), {
          status: {
            conditions: [
              { type: 'A', status: 'True' },
              { type: 'A', status: 'True' },
            ],
          },
        }),
        patch(MERGE_PATCH, testGroupPath('widgets/x/status'), { status: null }),
        get(testGroupPath('widgets/x'), { as: 'x' }),
        put(
          testGroupPath('widgets/x/status'),
          widgetObject('x', {
            metadata: { resourceVersion: '{rv:x}', finalizers: ['example.com/f'] },
            status: { ready: 9 },
            spec: { size: 10 },
          }),
          { as: 'x' },
        ),
        put(
          testGroupPath('widgets/x'),
          widgetObject('x', { metadata: { resourceVersion: '{rv:x}' }, spec: { size: 6 } }),
        ),
        get(testGroupPath('widgets/x/status')),
        post(testGroupPath('things'), thingObject('x', { status: { kept: true } })),
        patch(MERGE_PATCH, testGroupPath('things/x/status'), { status: { kept: false } }),
        patch(MERGE_PATCH, testGroupPath('things/x'), { status: { kept: false } }),
        get(testGroupPath('things/x/status')),
      ],
    },
    {
      name: 'scale of a custom resource',
      steps: [
        post(testGroupPath('widgets'), widgetObject('x', { spec: { size: 2 } })),
        get(testGroupPath('widgets/x/scale')),
        patch(MERGE_PATCH, testGroupPath('widgets/x/scale'), { spec: { replicas: 5 } }),
        patch(MERGE_PATCH, testGroupPath('widgets/x/scale'), { spec: { replicas: 50 } }),
        get(testGroupPath('widgets/x')),
        get(testGroupPath('rules/x/scale')),
      ],
    },
    {
      name: 'rules',
      steps: [
        post(testGroupPath('rules?dryRun=All'), ruleObject('x')),
        createRule({}),
        createRule({ low: 1, high: 2 }),
        createRule({ low: 3, high: 2 }),
        createRule({ word: 'ABC' }),
        createRule({ word: 'abcdef' }),
        createRule({ word: 'ABCDEF' }),
        createRule({ memory: '512Mi' }),
        createRule({ memory: '2Gi' }),
        createRule({ memory: 'much' }),
        createRule({ names: ['a', 'root'] }),
        createRule({ entries: { good: '1', bad: '2' } }),
        createRule({ low: 3, high: 2, word: 'ABCDEF', names: ['root'] }),
        createRule({ low: 'x', high: 2, word: 'ABC' }),
        createRule({ fixed: 'f' }),
        createRule({ word: 'aaaaaaaaaaaaaaaaaaaaaaaaa' }),
      ],
    },
    {
      name: 'transition rules',
      steps: [
        post(testGroupPath('rules'), ruleObject('x', { spec: { fixed: 'one', low: 1, high: 5 } })),
        patch(MERGE_PATCH, testGroupPath('rules/x'), { spec: { fixed: 'two' } }),
        patch(MERGE_PATCH, testGroupPath('rules/x'), { spec: { fixed: null } }),
        patch(MERGE_PATCH, testGroupPath('rules/x'), { spec: { fixed: 'three' } }),
        patch(MERGE_PATCH, testGroupPath('rules/x'), { spec: { low: null } }),
        patch(MERGE_PATCH, testGroupPath('rules/x'), { spec: { low: 9 } }),
        patch(MERGE_PATCH, testGroupPath('rules/x/status'), { status: { count: 2 } }),
        patch(MERGE_PATCH, testGroupPath('rules/x/status'), { status: { count: 1 } }),
        apply('a', testGroupPath('rules/x'), ruleObject('x', { spec: { word: 'NO' } })),
        patch(MERGE_PATCH, testGroupPath('rules/x'), { spec: null }),
      ],
    },
    {
      name: 'the CRDs of the operator',
      steps: [
        post(operatorGroupPath('memcacheds?dryRun=All'), memcachedObject('x', { spec: { replicas: 33 } })),
        post(operatorGroupPath('memcacheds?dryRun=All'), memcachedObject('x', { spec: { replicas: 'two' } })),
        post(operatorGroupPath('memcacheds?dryRun=All'), memcachedObject('x', { spec: { image: 'not an image!' } })),
        post(
          operatorGroupPath('memcacheds?dryRun=All'),
          memcachedObject('x', { spec: { resources: { requests: { cpu: '2' }, limits: { cpu: '1' } } } }),
        ),
        post(
          operatorGroupPath('memcacheds?dryRun=All'),
          memcachedObject('x', { spec: { resources: { requests: { cpu: 2 } } } }),
        ),
        post(
          operatorGroupPath('memcacheds?dryRun=All'),
          memcachedObject('x', { spec: { nodeSelector: { 'bad key': 'v' } } }),
        ),
        post(
          operatorGroupPath('memcacheds?dryRun=All'),
          memcachedObject('x', { spec: { tolerations: [{ operator: 'Exists', value: 'v' }] } }),
        ),
        post(
          operatorGroupPath('memcacheds?dryRun=All&fieldValidation=Strict'),
          memcachedObject('x', { spec: { replica: 1 } }),
        ),
        post(operatorGroupPath('memcacheds?dryRun=All'), memcachedObject('x', { spec: { replica: 1 } })),
        createKeystone({}),
        createKeystone({ database: {} }),
        createKeystone({ replicas: 3, bogus: true }),
        createMariaDB({}),
        createMariaDB({ storage: { size: '1Gi' } }),
        createMariaDB({ storage: { size: 'big' } }),
        createMariaDB({ storage: 5 }),
      ],
    },
    {
      name: 'validation ratcheting accepts unchanged invalid values',
      steps: [
        post(
          '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
          ratchetingCrd({ type: 'string' }, { type: 'integer' }),
        ),
        get('/apis/{ns}.example.com/v1/namespaces/{ns}/olds', { until: { status: 200 } }),
        post('/apis/{ns}.example.com/v1/namespaces/{ns}/olds', ratchetingObject({ a: 'LOUD', b: 50, c: 'x' })),
        patch(MERGE_PATCH, '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/olds.{ns}.example.com', {
          spec: ratchetingCrd({ type: 'string', pattern: '^[a-z]+$' }, { type: 'integer', maximum: 10 }).spec,
        }),
        post(
          '/apis/{ns}.example.com/v1/namespaces/{ns}/olds?dryRun=All',
          { ...ratchetingObject({ a: 'LOUD' }), metadata: { name: 'y' } },
          { until: { status: 422 } },
        ),
        patch(MERGE_PATCH, '/apis/{ns}.example.com/v1/namespaces/{ns}/olds/x', { spec: { c: 'y' } }),
        patch(MERGE_PATCH, '/apis/{ns}.example.com/v1/namespaces/{ns}/olds/x', { spec: { a: 'LOUDER' } }),
        patch(MERGE_PATCH, '/apis/{ns}.example.com/v1/namespaces/{ns}/olds/x', { spec: { b: 51 } }),
        patch(MERGE_PATCH, '/apis/{ns}.example.com/v1/namespaces/{ns}/olds/x', { spec: { a: 'soft' } }),
        patch(MERGE_PATCH, '/apis/{ns}.example.com/v1/namespaces/{ns}/olds/x', { spec: { a: 'LOUD' } }),
        {
          ...get(''),
          method: 'DELETE',
          path: '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/olds.{ns}.example.com',
          projection: { name: 'nothing', select: () => undefined },
        },
      ],
    },
  ],
};

function ratchetingCrd(a: object, b: object) {
  const spec = { type: 'object', properties: { a, b, c: { type: 'string' } } };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'olds.{ns}.example.com' },
    spec: {
      group: '{ns}.example.com',
      scope: 'Namespaced',
      names: { plural: 'olds', kind: 'Old' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
}

function ratchetingObject(spec: object) {
  return { apiVersion: '{ns}.example.com/v1', kind: 'Old', metadata: { name: 'x' }, spec };
}
