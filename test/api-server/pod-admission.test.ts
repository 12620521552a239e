import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin } from '../../src/kube/object.ts';
import { ScenarioContext } from '../scenarios/harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { applyAll, deleteAll } from './kubectl.ts';

const admissionApiVersion = 'admissionregistration.k8s.io/v1';
const podCreationRule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] };
const selectNamespace = (namespace: string) => ({ matchLabels: { 'kubernetes.io/metadata.name': namespace } });

interface AdmissionFault {
  /** Returns the objects that make the API server reject all Pods in the namespace. */
  readonly objects: (namespace: string) => readonly object[];
  /** Text that the conditions of each blocked resource must contain. */
  readonly expectedMessage: string;
}

const admissionFaults: Readonly<Record<string, AdmissionFault>> = {
  'an exhausted quota': {
    objects: (namespace) => [
      {
        apiVersion: 'v1',
        kind: 'ResourceQuota',
        metadata: { name: 'small', namespace },
        spec: { hard: { pods: '1' } },
      },
    ],
    expectedMessage: 'exceeded quota: small, requested: pods=1, used: pods=1, limited: pods=1',
  },
  'a LimitRange below its memory request': {
    objects: (namespace) => {
      const limits = [{ type: 'Container', max: { memory: '32Mi' } }];
      return [{ apiVersion: 'v1', kind: 'LimitRange', metadata: { name: 'tiny', namespace }, spec: { limits } }];
    },
    expectedMessage: 'must be less than or equal to memory limit of 32Mi',
  },
  'a policy that requires a label': {
    objects: (namespace) => {
      const metadata = { name: `${namespace}-label` };
      const validations = [
        {
          expression: "has(object.metadata.labels) && 'team' in object.metadata.labels",
          message: 'a Pod needs the label team',
        },
      ];
      const matchConstraints = { namespaceSelector: selectNamespace(namespace), resourceRules: [podCreationRule] };
      return [
        {
          apiVersion: admissionApiVersion,
          kind: 'ValidatingAdmissionPolicy',
          metadata,
          spec: { matchConstraints, validations },
        },
        {
          apiVersion: admissionApiVersion,
          kind: 'ValidatingAdmissionPolicyBinding',
          metadata,
          spec: { policyName: metadata.name, validationActions: ['Deny'] },
        },
      ];
    },
    expectedMessage: 'a Pod needs the label team',
  },
  'an unreachable webhook': {
    objects: (namespace) => {
      const webhook = {
        name: 'dead.example.com',
        clientConfig: { url: 'https://127.0.0.1:9/' },
        namespaceSelector: selectNamespace(namespace),
        rules: [podCreationRule],
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
        timeoutSeconds: 1,
      };
      const metadata = { name: `${namespace}-dead` };
      return [
        { apiVersion: admissionApiVersion, kind: 'ValidatingWebhookConfiguration', metadata, webhooks: [webhook] },
      ];
    },
    expectedMessage: 'failed calling webhook "dead.example.com"',
  },
};

/** One custom resource for each type of workload that creates Pods. */
const blockedResources = [
  { kind: 'Memcached', name: 'memcached', workload: 'Deployment/memcached' },
  { kind: 'MariaDB', name: 'other', workload: 'StatefulSet/other' },
  { kind: 'Keystone', name: 'keystone', workload: 'Job/keystone-db-create' },
] as const;

/** Returns true if the API server accepts a dry run of a small Pod. */
async function isPodAdmitted(scene: ScenarioContext): Promise<boolean> {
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
    await harness.client.create(Builtin.Pod, pod, { dryRun: true });
    return true;
  } catch (error) {
    if (isApiError(error)) return false;
    throw error;
  }
}

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
const objectsToDelete: object[] = [];
beforeAll(async () => void (harness = await startApiServerHarness()));
afterAll(async () => {
  deleteAll(...objectsToDelete);
  await harness.end();
});

describe('a Pod that admission control rejects', () => {
  it.concurrent.each(Object.entries(admissionFaults))(
    'because of %s is reported by its custom resource, and starts when the cause is removed',
    async (_, { objects, expectedMessage }) => {
      const scene = new ScenarioContext(harness, await harness.createNamespace());
      await scene.create('MariaDB', 'mariadb', { spec: {} });
      await scene.waitForReady('MariaDB', 'mariadb');
      const faultObjects = objects(scene.namespace);
      objectsToDelete.push(...faultObjects);
      applyAll(...faultObjects);
      await scene.waitFor('all Pods are rejected', async () => !(await isPodAdmitted(scene)));
      for (const { kind, name } of blockedResources) await scene.create(kind, name, { spec: {} });
      for (const { kind, name, workload } of blockedResources) {
        await scene.waitForCondition(kind, name, 'Ready', workload, expectedMessage);
        await scene.waitForCondition(kind, name, 'Stalled', 'True', expectedMessage);
      }
      deleteAll(...faultObjects);
      for (const { kind, name } of blockedResources) await scene.waitForReady(kind, name, 180);
      expect(conditionOf(await scene.get('Keystone', 'keystone'), 'Stalled')?.status).toBe('False');
    },
  );
});

describe('a running MariaDB', () => {
  const memory = (amount: string) => ({ spec: { resources: { requests: { memory: amount } } } });

  async function startDatabase() {
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    await scene.create('MariaDB', 'mariadb', memory('256Mi'));
    await scene.waitForReady('MariaDB', 'mariadb');
    const getPod = async () => (await scene.get('Pod', 'mariadb-0'))?.metadata;
    const first = await getPod();
    return {
      scene,
      expectHeld: async (cause: string) => {
        await scene.waitForCondition('MariaDB', 'mariadb', 'Stalled', 'ChangeHeld', cause);
        await scene.settle();
        expect(await getPod()).toEqual(first);
        expect(conditionOf(await scene.get('MariaDB', 'mariadb'), 'Available')?.status).toBe('True');
      },
      expectReplaced: async () => {
        await scene.waitFor('the Pod is replaced', async () => (await getPod())?.uid !== first?.uid);
        await scene.waitForReady('MariaDB', 'mariadb', 180);
      },
    };
  }

  it.concurrent.each(Object.entries(admissionFaults).slice(1))(
    'is not restarted while %s rejects its new Pod',
    async (_, { objects, expectedMessage }) => {
      const { scene, expectHeld, expectReplaced } = await startDatabase();
      const faultObjects = objects(scene.namespace);
      objectsToDelete.push(...faultObjects);
      applyAll(...faultObjects);
      await scene.waitFor('all Pods are rejected', async () => !(await isPodAdmitted(scene)));
      await scene.patch('MariaDB', 'mariadb', memory('300Mi'));
      await expectHeld(expectedMessage);
      deleteAll(...faultObjects);
      await expectReplaced();
    },
  );

  it.concurrent('is restarted only if its new Pod fits the quota without the old Pod', async () => {
    const { scene, expectHeld, expectReplaced } = await startDatabase();
    const metadata = { name: 'small', namespace: scene.namespace };
    applyAll({
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata,
      spec: { hard: { pods: '1', 'requests.memory': '400Mi' } },
    });
    await scene.waitFor('all Pods are rejected', async () => !(await isPodAdmitted(scene)));
    await scene.patch('MariaDB', 'mariadb', memory('401Mi'));
    await expectHeld('exceeded quota: small');
    await scene.patch('MariaDB', 'mariadb', memory('400Mi'));
    await expectReplaced();
  });
});
