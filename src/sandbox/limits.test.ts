import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isApiError } from '../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../kube/object.ts';

import { startHttp } from './http/server.ts';
import { definition, deployment, job, object, statefulSet, template, testApi, testWorld } from './test-world.ts';

/** What a real cluster does and the sandbox refuses, as docs/reference/sandbox.md lists it, and an object that asks for it. */
const refused: readonly [what: string, type: ResourceType, ...objects: KubeObject[]][] = [
  [
    'Services of type `ExternalName`',
    Builtin.Service,
    object(Builtin.Service, 'a', { spec: { type: 'ExternalName' } }),
  ],
  [
    'The workload fields `paused` and `minReadySeconds`',
    Builtin.Deployment,
    deployment('a', { paused: true }),
    deployment('a', { minReadySeconds: 5 }),
  ],
  [
    'StatefulSets that use any of the following: rolling updates combined with `Parallel` Pod management, a `partition`, custom `ordinals`, or automatic PVC deletion',
    Builtin.StatefulSet,
    statefulSet('a', { podManagementPolicy: 'Parallel' }),
    statefulSet('a', { updateStrategy: { rollingUpdate: { partition: 1 } } }),
    statefulSet('a', { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Retain' } }),
    statefulSet('a', { ordinals: { start: 1 } }),
  ],
  [
    'DaemonSets with `maxSurge`, `minReadySeconds` or Pod template affinity',
    Builtin.DaemonSet,
    daemonSet({ updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }),
    daemonSet({ minReadySeconds: 5 }),
    daemonSet({ template: withPod({ affinity: { nodeAffinity: {} } }) }),
  ],
  [
    'Indexed or suspended Jobs, and Jobs with `restartPolicy: OnFailure`, a `podFailurePolicy` or a `successPolicy`',
    Builtin.Job,
    job('a', { completionMode: 'Indexed', completions: 1 }),
    job('a', { suspend: true }),
    job('a', { podFailurePolicy: { rules: [] } }),
    job('a', { successPolicy: { rules: [] } }),
  ],
  [
    'PVCs with a `dataSource`, `selector` or `volumeName`, and StorageClasses with `WaitForFirstConsumer` binding',
    Builtin.PersistentVolumeClaim,
    claim({ selector: {} }),
    claim({ dataSource: { kind: 'PersistentVolumeClaim', name: 'b' } }),
    claim({ volumeName: 'pv' }),
  ],
  [
    'Pods with sidecar or ephemeral containers, readiness gates, scheduling gates, resource claims or `activeDeadlineSeconds`',
    Builtin.Deployment,
    deployment('a', {}, withPod({ initContainers: [{ name: 'b', image: 'b:1', restartPolicy: 'Always' }] })),
    deployment('a', {}, withPod({ readinessGates: [{ conditionType: 'x' }] })),
    deployment('a', {}, withPod({ schedulingGates: [{ name: 'x' }] })),
    deployment('a', {}, withPod({ resourceClaims: [{ name: 'x' }] })),
  ],
  [
    'Required Pod affinity, and required Pod anti-affinity across namespaces',
    Builtin.Deployment,
    deployment(
      'a',
      {},
      withPod({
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
    deployment('a', {}, withPod({ volumes: [{ name: 'v', nfs: { server: 's', path: '/' } }] })),
  ],
  [
    'CRD schemas with `allOf`, `anyOf`, `oneOf`, `not`, embedded resources, or formats that the operator does not use',
    Builtin.CustomResourceDefinition,
    schema({ anyOf: [{ required: ['a'] }] }),
    schema({ 'x-kubernetes-embedded-resource': true }),
    schema({ properties: { a: { type: 'string', format: 'ipv4' } } }),
  ],
  [
    'CEL validation rules with `optionalOldSelf`, or with functions that the operator does not use',
    Builtin.CustomResourceDefinition,
    rule({ rule: 'self.a.lowerAscii() == "x"' }),
    rule({ rule: 'true', messageExpression: 'self.a.upperAscii()' }),
    rule({ rule: 'true', optionalOldSelf: true }),
  ],
];

it.each(refused)('refuses %s', (_what, type, ...objects) => {
  for (const asked of objects)
    expect(
      outcome(() => testApi().api.create(type, asked)),
      JSON.stringify(asked),
    ).toBe(501);
});

/** The same of requests. */
const unanswered: readonly [what: string, method: string, path: string, status: number, contentType: string][] = [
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

it.each(unanswered)('refuses %s', async (_what, method, path, status, contentType) => {
  const world = testWorld();
  const server = await startHttp({ world });
  try {
    const body = method === 'GET' ? {} : { body: '{"metadata":{"$bogus/x":1}}' };
    const answer = await fetch(server.url + path, { method, headers: { 'content-type': contentType }, ...body });
    expect(answer.status, await answer.text()).toBe(status);
  } finally {
    await server.close();
    world.stop();
  }
});

it('refuses what docs/reference/sandbox.md lists, and lists no more', () => {
  const page = readFileSync(new URL('../../docs/reference/sandbox.md', import.meta.url), 'utf8');
  const [, list = ''] = /<!-- refused -->\n+([\s\S]*?)\n+<!-- end -->/.exec(page) ?? [];
  expect(list.split('\n')).toEqual([...refused, ...unanswered].map(([what]) => `- ${what}`));
});

function outcome(run: () => unknown): number {
  try {
    run();
    return 200;
  } catch (error) {
    if (isApiError(error)) return error.code;
    throw error;
  }
}

function daemonSet(spec: object): KubeObject {
  return object(Builtin.DaemonSet, 'a', {
    spec: { selector: { matchLabels: { app: 'a' } }, template: template('a'), ...spec },
  });
}

function claim(spec: object): KubeObject {
  const resources = { requests: { storage: '1Gi' } };
  return object(Builtin.PersistentVolumeClaim, 'a', { spec: { accessModes: ['ReadWriteOnce'], resources, ...spec } });
}

function withPod(spec: object): ReturnType<typeof template> {
  return template('a', { containers: [{ name: 'main', image: 'i:1' }], ...spec });
}

function schema(spec: object): KubeObject {
  const wanted = { type: 'object', properties: { a: { type: 'string' } }, ...spec };
  return definition('widgets', 'Widget', { type: 'object', properties: { spec: wanted } });
}

function rule(validation: object): KubeObject {
  return schema({ 'x-kubernetes-validations': [validation] });
}
