// @module-tag data-safety
import { afterAll, describe, expect, it } from 'vitest';
import { everyNthInNightly, isInNightlySample } from '../../support/tier.ts';
import { waitForCondition, crashOperatorPod, waitForLeaderPod, readSecretData } from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
  crashPodContainer,
  expectRecoveryFrom,
  killComponentPods,
  waitForStableReady,
  rotateSecretAndWait,
  runControlPlaneSql,
  formatDisruptionReport,
  checksAffectedByWorkload,
  type Disruption,
} from '../support/disruption.ts';
import { readOnlyApiChecks, type ApiCheckName } from '../support/requests.ts';
import { rerunJobPod, controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import {
  setOperatorAnnotation,
  deployControlPlaneWithTraffic,
  tagKollaImages,
  listUids,
  listIdentityJobs,
} from './harness.ts';

const glanceChecks = ['glance', 'image download'] as const;
/** For each service with a database, the API checks that may fail while that service is down. */
const checksByService: Readonly<Record<string, readonly ApiCheckName[]>> = {
  keystone: readOnlyApiChecks,
  glance: glanceChecks,
  placement: ['placement'],
  neutron: ['neutron'],
  nova: ['nova'],
};

useDeploymentFixture([controlPlaneNamespace], deployControlPlaneWithTraffic);

describe('Day-2 operations on a control plane', () => {
  afterAll(() => console.log(formatDisruptionReport()));

  const components = Object.entries({
    ...checksAffectedByWorkload.daemons,
    ...checksAffectedByWorkload.apis,
    ...checksAffectedByWorkload.stores,
  });
  it.each(everyNthInNightly(6, components))(
    'recovers from the deletion of the %s Pod without affecting unrelated APIs',
    async (component, mayFail) => {
      await expectRecoveryFrom({
        description: `Pod killed: ${component}`,
        change: () => killComponentPods(component),
        mayFail,
      });
    },
  );

  it('recovers from the simultaneous deletion of all Pods', async () => {
    await expectRecoveryFrom({
      description: 'every Pod killed',
      change: () => killComponentPods(),
      mayFail: readOnlyApiChecks,
      timeoutSeconds: 300,
    });
  });

  it.each([
    { pod: 'mariadb-0', mayFail: readOnlyApiChecks },
    { pod: 'rabbitmq-0', mayFail: [] },
  ])('recovers from a crash of $pod', async ({ pod, mayFail }) => {
    await expectRecoveryFrom({
      description: `crash of ${pod}`,
      change: () => crashPodContainer(`${controlPlaneName}-${pod}`),
      mayFail,
    });
  });

  it('keeps its data unchanged when the Pod of each Job runs a second time', async () => {
    const failures: string[] = [];
    await expectRecoveryFrom({
      description: 'the Pod of each Job run a second time',
      change: async () => {
        for (const job of await listObjects(controlPlaneNamespace, 'jobs')) {
          const { ok, text } = await rerunJobPod(job.metadata.name);
          if (!ok) failures.push(`${job.metadata.name}: ${text}`);
        }
      },
      timeoutSeconds: 60,
    });
    expect(failures).toEqual([]);
  });

  it.each(everyNthInNightly(5, rotationScenarios()))(
    'rotates $description',
    async ({ change, reruns = [], mayFail = [], description }) => {
      await expectRecoveryFrom({ description: `rotated: ${description}`, change, reruns, mayFail });
    },
  );

  it.runIf(isInNightlySample('Fernet schedule'))(
    'rotates the Fernet keys on schedule without replacing a Pod',
    async () => {
      const before = await listUids('pods', '-l', 'app.kubernetes.io/name=keystone,app.kubernetes.io/component=api');
      const countFernetKeys = async () =>
        Object.keys(await readSecretData(controlPlaneNamespace, `${controlPlaneName}-keystone-fernet-keys`)).length;
      const initialKeyCount = await countFernetKeys();
      await expectRecoveryFrom({
        description: 'fernet-keys, after a simulated day',
        change: async () => {
          const yesterday = new Date(Date.now() - 25 * 3_600_000).toISOString();
          const annotation = `openstack.k8s.io/rotated-at=${yesterday}`;
          const args = ['secret', `${controlPlaneName}-keystone-fernet-keys`, '--overwrite', annotation];
          await kubectl(['annotate', '-n', controlPlaneNamespace, ...args]);
          await waitFor('a new Fernet key', 60, async () => (await countFernetKeys()) > initialKeyCount);
        },
      });
      expect(await listUids('pods', '-l', 'app.kubernetes.io/name=keystone,app.kubernetes.io/component=api')).toEqual(
        before,
      );
    },
  );

  it.each(
    everyNthInNightly(2, [
      { service: 'glance', names: ['glance-api'], reruns: ['glance-db-sync'], mayFail: glanceChecks },
      {
        service: 'nova',
        names: ['nova-api', 'nova-conductor', 'nova-scheduler', 'nova-compute'],
        reruns: ['nova-db-sync', 'nova-online-migrations'],
        mayFail: [],
      },
    ]),
  )(
    'migrates the schema and then rolls out a new image of $service',
    async ({ service, names: [first = '', ...otherImages], ...rest }) => {
      const tag = `2026.1-of-${Date.now()}`;
      tagKollaImages(tag, first, ...otherImages);
      await expectRecoveryFrom({
        description: `new image: ${service}`,
        change: () => patchControlPlaneSpec({ [service]: { image: `quay.io/openstack.kolla/${first}:${tag}` } }),
        ...rest,
      });
    },
  );

  it.runIf(isInNightlySample('API scaling')).each([2, 1])(
    'scales Keystone, Placement, Neutron and Nova to %i',
    async (replicas) => {
      const services = ['keystone', 'placement', 'neutron', 'nova'];
      await expectRecoveryFrom({
        description: `scaled to ${replicas}`,
        change: () => patchControlPlaneSpec(Object.fromEntries(services.map((service) => [service, { replicas }]))),
      });
      // The removed Pods can still be terminating when the control plane is Ready.
      const listApiPods = () => listObjects(controlPlaneNamespace, 'pods', '-l', 'app.kubernetes.io/component=api');
      await waitFor(
        'the number of API Pods to match',
        30,
        async () => (await listApiPods()).length === 1 + 3 * replicas,
      );
    },
  );

  it('changes nothing while a resource is paused, and applies the change when it is resumed', async () => {
    const placement = `placement/${controlPlaneName}-placement`;
    const getReplicas = async (resource: string) => {
      return Number(await kubectl(['get', '-n', controlPlaneNamespace, resource, '-o', 'jsonpath={.spec.replicas}']));
    };
    await setOperatorAnnotation(placement, 'paused=true');
    try {
      await patchControlPlaneSpec({ placement: { replicas: 2 } });
      await waitFor('the replica count to reach Placement', 30, async () => (await getReplicas(placement)) === 2);
      await waitForCondition(controlPlaneNamespace, placement, 'Ready=false', 30);
      expect(await getReplicas(`deployment/${controlPlaneName}-placement-api`)).toBe(1);
    } finally {
      await setOperatorAnnotation(placement, 'paused-');
    }
    await waitForStableReady(90);
    expect(await getReplicas(`deployment/${controlPlaneName}-placement-api`)).toBe(2);
    await expectRecoveryFrom({
      description: 'scaled back',
      change: () => patchControlPlaneSpec({ placement: { replicas: 1 } }),
    });
  });

  it('retries a failed Job when the retry annotation is set', async () => {
    const placement = `placement/${controlPlaneName}-placement`;
    // `kubectl wait` would fail while the operator replaces the Job.
    const waitForJob = (type: string, seconds: number) =>
      waitFor(`the db-create Job to have the condition ${type}`, seconds, async () => {
        const job = await getObject(controlPlaneNamespace, 'job', `${controlPlaneName}-placement-db-create`);
        const { conditions = [] } = (job?.['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
        return conditions.some((each) => each.type === type && each.status === 'True');
      });
    await expectRecoveryFrom({
      description: 'failed Job retried on request',
      change: async () => {
        await runControlPlaneSql(`REVOKE CREATE ON *.* FROM 'root'@'%'`);
        try {
          await rotateSecretAndWait('placement', 'placement', 'db-password', 'placement-db-password');
          await waitForJob('Failed', 120);
        } finally {
          await runControlPlaneSql(`GRANT CREATE ON *.* TO 'root'@'%'`);
        }
        await setOperatorAnnotation(placement, `retry=${Date.now()}`);
        await waitForJob('Complete', 60);
      },
      reruns: ['placement-db-create'],
      mayFail: ['placement'],
    });
  });

  it.each(
    everyNthInNightly(
      6,
      rotationScenarios().filter(({ onLeader }) => onLeader === true),
    ),
  )('completes the rotation of $description when the leader crashes', async ({ change, description, ...rest }) => {
    const leaderPod = await waitForLeaderPod();
    await expectRecoveryFrom({
      description: `leader crashed: ${description}`,
      change: async () => {
        await change();
        await crashOperatorPod(leaderPod);
        await waitForLeaderPod(leaderPod);
      },
      reruns: rest.reruns ?? [],
      mayFail: rest.mayFail ?? [],
    });
  });
});

/**
 * Returns one rotation scenario per credential. Each lists the Jobs that run again and the API checks that may fail.
 */
function rotationScenarios(): (Disruption & { onLeader?: boolean })[] {
  const passwords = Object.entries(checksByService).flatMap(([service, mayFail]) => [
    {
      description: `db-password of ${service}`,
      change: () => rotateSecretAndWait(service, service, 'db-password', `${service}-db-password`),
      reruns: [`${service}-db-create`],
      // Glance stops its only Pod first, because of the image volume.
      mayFail: service === 'glance' ? mayFail : [],
      onLeader: ['keystone', 'glance', 'nova'].includes(service),
    },
    ...(service === 'keystone'
      ? []
      : [
          {
            description: `service-password of ${service}`,
            change: () => rotateSecretAndWait(service, service, 'service-password', `${service}-service-password`),
            reruns: listIdentityJobs(service),
            mayFail,
            onLeader: service === 'nova',
          },
        ]),
  ]);
  return [
    ...passwords,
    {
      description: 'admin-password',
      change: () => rotateSecretAndWait('keystone', 'keystone', 'admin-password', 'keystone-admin-password'),
      reruns: ['keystone-bootstrap'],
      onLeader: true,
    },
    {
      description: 'fernet-keys',
      change: () => rotateSecretAndWait('keystone', 'keystone', 'fernet-keys', 'keystone-fernet-keys'),
    },
    {
      description: 'password of RabbitMQ',
      change: () => rotateSecretAndWait('rabbitmq', 'rabbitmq', 'password', 'rabbitmq-credentials'),
      onLeader: true,
    },
    {
      description: 'metadata-secret',
      change: () => rotateSecretAndWait('neutron', 'neutron', 'metadata-secret', 'neutron-metadata-secret'),
    },
  ];
}
