import { expect, it } from 'vitest';
import { Builtin } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { buildDeployment, buildJob, buildObject, buildStatefulSet, createTestApi } from '../test-fixtures.ts';
import { withServerDefaults } from './defaults.ts';

it('applies the same defaults as the real API server', () => {
  const { api } = createTestApi();
  const service = api.create(Builtin.Service, buildObject(Builtin.Service, 'a', { spec: { ports: [{ port: 80 }] } }));
  expect(service['spec']).toMatchObject({
    type: 'ClusterIP',
    sessionAffinity: 'None',
    clusterIP: expect.stringMatching(/^10\.96\./),
    ports: [{ port: 80, protocol: 'TCP', targetPort: 80 }],
  });
  const headless = api.create(Builtin.Service, buildObject(Builtin.Service, 'b', { spec: { clusterIP: 'None' } }));
  expect(headless['spec']).toMatchObject({ clusterIP: 'None', clusterIPs: ['None'] });
  expect(api.create(Builtin.Deployment, buildDeployment('a'))['spec']).toMatchObject({
    progressDeadlineSeconds: 600,
    revisionHistoryLimit: 10,
    strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%', maxUnavailable: '25%' } },
  });
  expect(api.create(Builtin.StatefulSet, buildStatefulSet('a'))['spec']).toMatchObject({
    podManagementPolicy: 'OrderedReady',
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
    volumeClaimTemplates: [{ spec: { volumeMode: 'Filesystem' } }],
  });
  const created = api.create(Builtin.Job, buildJob('a'));
  expect(created['spec']).toMatchObject({
    backoffLimit: 6,
    completions: 1,
    parallelism: 1,
    selector: { matchLabels: { 'batch.kubernetes.io/controller-uid': created.metadata.uid } },
    template: { metadata: { labels: { app: 'a', 'job-name': 'a', 'controller-uid': created.metadata.uid } } },
  });
});

it('merges stringData into data', () => {
  const { api } = createTestApi();
  const created = api.create(
    Builtin.Secret,
    buildObject(Builtin.Secret, 'a', { data: { a: 'eA==' }, stringData: { b: 'y' } }),
  );
  expect(created).toMatchObject({ type: 'Opaque', data: { a: 'eA==', b: 'eQ==' } });
  expect(created).not.toHaveProperty('stringData');
});

it('defaults the policies, probes, volume modes and requests of a Pod', () => {
  const probe = { httpGet: { port: 80 } };
  const containers = [
    {
      name: 'a',
      image: 'i',
      readinessProbe: probe,
      ports: [{ containerPort: 80 }],
      resources: { limits: { cpu: '1' } },
    },
    { name: 'b', image: 'i:1' },
  ];
  const volumes = [
    { name: 's', secret: { secretName: 's' } },
    { name: 'c', configMap: { name: 'c', defaultMode: 256 } },
  ];
  const { spec } = withServerDefaults(Builtin.Pod, buildObject(Builtin.Pod, 'a', { spec: { containers, volumes } }));
  expect(spec).toMatchObject({
    restartPolicy: 'Always',
    dnsPolicy: 'ClusterFirst',
    terminationGracePeriodSeconds: 30,
    containers: [
      {
        imagePullPolicy: 'Always',
        readinessProbe: {
          httpGet: { path: '/', scheme: 'HTTP' },
          timeoutSeconds: 1,
          periodSeconds: 10,
          failureThreshold: 3,
        },
        ports: [{ protocol: 'TCP' }],
        resources: { requests: { cpu: '1' } },
      },
      { imagePullPolicy: 'IfNotPresent', terminationMessagePath: '/dev/termination-log' },
    ],
    volumes: [{ secret: { defaultMode: 420 } }, { configMap: { defaultMode: 256 } }],
  });
});

it('changes nothing when defaults are applied twice', () => {
  const { api } = createTestApi();
  for (const created of [
    api.create(Builtin.Deployment, buildDeployment('a')),
    api.create(Builtin.StatefulSet, buildStatefulSet('a')),
    api.create(Builtin.Job, buildJob('a')),
  ]) {
    expect(withServerDefaults(Builtin[created.kind as 'Job'], created)).toBe(created);
    expect(recordAt(created, 'spec')['replicas'] ?? recordAt(created, 'spec')['completions']).toBeGreaterThan(0);
  }
});
