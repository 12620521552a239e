import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';

import { startSandboxHttpServer } from './http/server.ts';
import {
  buildCrd,
  buildDeployment,
  buildJob,
  buildObject,
  buildStatefulSet,
  buildPodTemplate,
  createTestApi,
  createTestCluster,
} from './test-fixtures.ts';

/**
 * Features that the sandbox does not emulate, each with example objects that use it. The descriptions match the wording
 * in docs/reference/sandbox.md.
 */
const unsupportedObjects: readonly [description: string, type: ResourceType, ...objects: KubeObject[]][] = [
  [
    'Services of type `ExternalName`',
    Builtin.Service,
    buildObject(Builtin.Service, 'a', { spec: { type: 'ExternalName' } }),
  ],
  [
    'The workload fields `paused` and `minReadySeconds`',
    Builtin.Deployment,
    buildDeployment('a', { paused: true }),
    buildDeployment('a', { minReadySeconds: 5 }),
  ],
  [
    'StatefulSets with a `partition`, custom `ordinals` or automatic PVC deletion, and StatefulSets that combine rolling updates with `Parallel` Pod management',
    Builtin.StatefulSet,
    buildStatefulSet('a', { podManagementPolicy: 'Parallel' }),
    buildStatefulSet('a', { updateStrategy: { rollingUpdate: { partition: 1 } } }),
    buildStatefulSet('a', { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Retain' } }),
    buildStatefulSet('a', { ordinals: { start: 1 } }),
  ],
  [
    'DaemonSets with `maxSurge` or `minReadySeconds`',
    Builtin.DaemonSet,
    daemonSet({ updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }),
    daemonSet({ minReadySeconds: 5 }),
  ],
  [
    'Indexed or suspended Jobs, and Jobs with `restartPolicy: OnFailure`, a `podFailurePolicy` or a `successPolicy`',
    Builtin.Job,
    buildJob('a', { completionMode: 'Indexed', completions: 1 }),
    buildJob('a', { suspend: true }),
    buildJob('a', { podFailurePolicy: { rules: [] } }),
    buildJob('a', { successPolicy: { rules: [] } }),
  ],
  [
    'PVCs with a `dataSource`, `selector` or `volumeName`, and StorageClasses with `WaitForFirstConsumer` binding',
    Builtin.PersistentVolumeClaim,
    claim({ selector: {} }),
    claim({ dataSource: { kind: 'PersistentVolumeClaim', name: 'b' } }),
    claim({ volumeName: 'pv' }),
  ],
  [
    'Pods with ephemeral containers, readiness gates, scheduling gates, resource claims or `activeDeadlineSeconds`',
    Builtin.Deployment,
    buildDeployment('a', {}, podTemplate({ readinessGates: [{ conditionType: 'x' }] })),
    buildDeployment('a', {}, podTemplate({ schedulingGates: [{ name: 'x' }] })),
    buildDeployment('a', {}, podTemplate({ resourceClaims: [{ name: 'x' }] })),
  ],
  [
    'Required Pod affinity and anti-affinity across namespaces',
    Builtin.Deployment,
    buildDeployment(
      'a',
      {},
      podTemplate({
        affinity: {
          podAntiAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'zone', namespaces: ['other'] }],
          },
        },
      }),
    ),
  ],
  [
    'Volume types other than `secret`, `configMap`, `persistentVolumeClaim`, `emptyDir`, `hostPath`, `downwardAPI` and `projected`',
    Builtin.Deployment,
    buildDeployment('a', {}, podTemplate({ volumes: [{ name: 'v', nfs: { server: 's', path: '/' } }] })),
  ],
  [
    'CRD schemas with `allOf`, `anyOf`, `oneOf`, `not`, embedded resources, or formats that the operator does not use',
    Builtin.CustomResourceDefinition,
    crdWithSchema({ anyOf: [{ required: ['a'] }] }),
    crdWithSchema({ 'x-kubernetes-embedded-resource': true }),
    crdWithSchema({ properties: { a: { type: 'string', format: 'ipv4' } } }),
  ],
  [
    'CEL validation rules with `optionalOldSelf`, or with functions that the operator does not use',
    Builtin.CustomResourceDefinition,
    crdWithRule({ rule: 'self.a.lowerAscii() == "x"' }),
    crdWithRule({ rule: 'true', messageExpression: 'self.a.upperAscii()' }),
    crdWithRule({ rule: 'true', optionalOldSelf: true }),
  ],
];

it.each(unsupportedObjects)('rejects %s', (_description, type, ...objects) => {
  for (const candidate of objects)
    expect(
      statusCodeOf(() => createTestApi().api.create(type, candidate)),
      JSON.stringify(candidate),
    ).toBe(501);
});

/** Requests that the sandbox does not support. The descriptions match the wording in docs/reference/sandbox.md. */
const unsupportedRequests: readonly [
  description: string,
  method: string,
  path: string,
  status: number,
  contentType: string,
][] = [
  [
    'Kinds that the operator does not create, such as CronJob, Role, ResourceQuota and PersistentVolume',
    'GET',
    '/apis/batch/v1/namespaces/default/cronjobs/a',
    501,
    '',
  ],
  [
    'CBOR request bodies, and CRDs that are sent as protobuf',
    'POST',
    '/api/v1/namespaces/default/configmaps',
    415,
    'application/cbor',
  ],
  [
    '`kubectl exec`, `kubectl attach` and `kubectl port-forward`',
    'GET',
    '/api/v1/namespaces/default/pods/a/exec',
    501,
    '',
  ],
  [
    'Strategic merge patch directives that kubectl does not send',
    'PATCH',
    '/api/v1/namespaces/default',
    501,
    'application/strategic-merge-patch+json',
  ],
];

it.each(unsupportedRequests)('rejects %s', async (_description, method, path, status, contentType) => {
  const world = createTestCluster();
  const server = await startSandboxHttpServer({ world });
  try {
    const body = method === 'GET' ? {} : { body: '{"metadata":{"$bogus/x":1}}' };
    const response = await fetch(server.url + path, { method, headers: { 'content-type': contentType }, ...body });
    expect(response.status, await response.text()).toBe(status);
  } finally {
    await server.close();
    world.stop();
  }
});

it('rejects exactly the features that docs/reference/sandbox.md lists', () => {
  const page = readFileSync(new URL('../../../docs/reference/sandbox.md', import.meta.url), 'utf8');
  const [, list = ''] = /<!-- refused -->\n+([\s\S]*?)\n+<!-- end -->/.exec(page) ?? [];
  expect(list.split('\n')).toEqual(
    [...unsupportedObjects, ...unsupportedRequests].map(([description]) => `- ${description}`),
  );
});

function statusCodeOf(run: () => unknown): number {
  try {
    run();
    return 200;
  } catch (error) {
    if (isApiError(error)) return error.code;
    throw error;
  }
}

function daemonSet(spec: object): KubeObject {
  return buildObject(Builtin.DaemonSet, 'a', {
    spec: { selector: { matchLabels: { app: 'a' } }, template: buildPodTemplate('a'), ...spec },
  });
}

function claim(spec: object): KubeObject {
  const resources = { requests: { storage: '1Gi' } };
  return buildObject(Builtin.PersistentVolumeClaim, 'a', {
    spec: { accessModes: ['ReadWriteOnce'], resources, ...spec },
  });
}

function podTemplate(spec: object): ReturnType<typeof buildPodTemplate> {
  return buildPodTemplate('a', { containers: [{ name: 'main', image: 'i:1' }], ...spec });
}

function crdWithSchema(spec: object): KubeObject {
  const specSchema = { type: 'object', properties: { a: { type: 'string' } }, ...spec };
  return buildCrd('widgets', 'Widget', { type: 'object', properties: { spec: specSchema } });
}

function crdWithRule(validation: object): KubeObject {
  return crdWithSchema({ 'x-kubernetes-validations': [validation] });
}
