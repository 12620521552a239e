import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin } from '../../src/kube/object.ts';
import { conditionOf, Scene } from '../scenarios/bench.ts';
import { apiBench } from './api-bench.ts';
import { applyAll, deleteAll } from './kubectl.ts';

const admission = 'admissionregistration.k8s.io/v1';
const pods = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] };
const only = (namespace: string) => ({ matchLabels: { 'kubernetes.io/metadata.name': namespace } });

interface Disturbance {
  /** What lets no Pod into the namespace. */
  readonly objects: (namespace: string) => readonly object[];
  /** In the sentence of whoever waits. */
  readonly says: string;
}

const disturbances: Readonly<Record<string, Disturbance>> = {
  'a quota that is used up': {
    objects: (namespace) => [
      {
        apiVersion: 'v1',
        kind: 'ResourceQuota',
        metadata: { name: 'small', namespace },
        spec: { hard: { pods: '1' } },
      },
    ],
    says: 'exceeded quota: small, requested: pods=1, used: pods=1, limited: pods=1',
  },
  'a LimitRange below what it asks for': {
    objects: (namespace) => {
      const limits = [{ type: 'Container', max: { memory: '32Mi' } }];
      return [{ apiVersion: 'v1', kind: 'LimitRange', metadata: { name: 'tiny', namespace }, spec: { limits } }];
    },
    says: 'must be less than or equal to memory limit of 32Mi',
  },
  'a policy that wants a label': {
    objects: (namespace) => {
      const metadata = { name: `${namespace}-label` };
      const validations = [
        {
          expression: "has(object.metadata.labels) && 'team' in object.metadata.labels",
          message: 'a Pod needs the label team',
        },
      ];
      const matchConstraints = { namespaceSelector: only(namespace), resourceRules: [pods] };
      return [
        { apiVersion: admission, kind: 'ValidatingAdmissionPolicy', metadata, spec: { matchConstraints, validations } },
        {
          apiVersion: admission,
          kind: 'ValidatingAdmissionPolicyBinding',
          metadata,
          spec: { policyName: metadata.name, validationActions: ['Deny'] },
        },
      ];
    },
    says: 'a Pod needs the label team',
  },
  'a webhook that is dead': {
    objects: (namespace) => {
      const webhook = {
        name: 'dead.example.com',
        clientConfig: { url: 'https://127.0.0.1:9/' },
        namespaceSelector: only(namespace),
        rules: [pods],
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
        timeoutSeconds: 1,
      };
      const metadata = { name: `${namespace}-dead` };
      return [{ apiVersion: admission, kind: 'ValidatingWebhookConfiguration', metadata, webhooks: [webhook] }];
    },
    says: 'failed calling webhook "dead.example.com"',
  },
};

/** Which resource waits for a Pod of which sort. */
const waiting = [
  { kind: 'Memcached', name: 'memcached', by: 'Deployment/memcached' },
  { kind: 'MariaDB', name: 'other', by: 'StatefulSet/other' },
  { kind: 'Keystone', name: 'keystone', by: 'Job/keystone-db-create' },
] as const;

/** Whether a small Pod would be made. */
async function isLetIn(scene: Scene): Promise<boolean> {
  const securityContext = {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    runAsNonRoot: true,
    seccompProfile: { type: 'RuntimeDefault' },
  };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'tried', namespace: scene.namespace },
    spec: { containers: [{ name: 'a', image: 'a', resources: { requests: { memory: '64Mi' } }, securityContext }] },
  };
  try {
    await bench.client.create(Builtin.Pod, pod, { dryRun: true });
    return true;
  } catch (error) {
    if (isApiError(error)) return false;
    throw error;
  }
}

let bench: Awaited<ReturnType<typeof apiBench>>;
const left: object[] = [];
beforeAll(async () => void (bench = await apiBench()));
afterAll(async () => {
  deleteAll(...left);
  await bench.end();
});

describe('a Pod that the cluster does not let in', () => {
  it.concurrent.each(Object.entries(disturbances))(
    'for %s is told by whoever waits for it, and comes when that ends',
    async (_, { objects, says }) => {
      const scene = new Scene(bench, await bench.namespace());
      await scene.create('MariaDB', 'mariadb', { spec: {} });
      await scene.ready('MariaDB', 'mariadb');
      const made = objects(scene.namespace);
      left.push(...made);
      applyAll(...made);
      await scene.until('no Pod is let in', async () => !(await isLetIn(scene)));
      for (const { kind, name } of waiting) await scene.create(kind, name, { spec: {} });
      for (const { kind, name, by } of waiting) {
        await scene.says(kind, name, 'Ready', by, says);
        await scene.says(kind, name, 'Stalled', 'True', says);
      }
      deleteAll(...made);
      for (const { kind, name } of waiting) await scene.ready(kind, name, 180);
      expect(conditionOf(await scene.get('Keystone', 'keystone'), 'Stalled')?.status).toBe('False');
    },
  );
});
