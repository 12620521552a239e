/** Exercises the section "Define kinds". */
import type { KubeObject, Observation, ResourceType } from 'openstack-operator';
import { expect } from 'vitest';
import { exercise, library } from './exercise.ts';
import * as wiki from './wiki.ts';
import { defineWiki, deploy, describeKind, image, pod, stepOf, type Scope, type Spec } from './wiki.ts';

const { Builtin, conditionOf, isReady, z } = library;
const metadataOf = (name: string) => ({ namespace: 'default', name });

exercise(
  ['defineKind', 'dependencies', 'dependsOn', 'createTestCluster', 'isReady', 'conditionOf'],
  'a step waits for its dependency',
  async () => {
    const kind = library.defineKind(describeKind(), {
      version: 1,
      dependencies: { database: { kind: 'Database', ref: () => 'main' } },
      steps: { Deployed: { ...stepOf(wiki.declareServer()), dependsOn: ['database'] } },
    });
    const { apply, readTag, setTag, team, waitForReady } = await deploy(kind, wiki.defineDatabase());
    await setTag('1');
    expect([isReady(team()), conditionOf(team(), 'Ready')?.reason]).toEqual([false, 'DependencyNotReady']);
    expect(readTag()).toBeUndefined();
    await apply('Database', 'main', { tag: '1' });
    await waitForReady();
    expect([readTag(), conditionOf(team(), 'Deployed')?.status]).toEqual(['1', 'True']);
  },
);

exercise(['z', 'buildCrd'], 'the schema of a spec becomes a CRD', () => {
  const spec = z.strictObject({ pages: z.int().min(1).max(9).default(2) });
  const steps = { Deployed: { description: 'Nothing exists.', resources: [] } };
  const schema = { properties: { spec: { properties: { pages: { minimum: 1, maximum: 9, default: 2 } } } } };
  expect(library.buildCrd(library.defineKind({ ...describeKind(), spec }, { version: 1, steps }))).toMatchObject({
    metadata: { name: 'wikis.wiki.example.com' },
    spec: { versions: [{ name: 'v1', schema: { openAPIV3Schema: schema } }] },
  });
});

exercise(
  ['deploymentResource', 'daemonSetResource', 'statefulSetResources', 'volumeResource', 'serviceResource', 'id'],
  'each workload, volume and Service is named after the custom resource and its ID',
  async () => {
    const storage = () => ({ size: '2Gi' });
    const store = library.statefulSetResources<Spec>({
      id: 'store',
      serviceId: 'http',
      replicas: () => 2,
      storage,
      image,
      pod,
    });
    const { get, waitForReady } = await deploy(
      defineWiki(
        library.deploymentResource<Spec>({ id: 'web', replicas: () => 3, image, pod }),
        library.daemonSetResource<Spec>({ id: 'agent', image, pod }),
        library.volumeResource<Spec>({ id: 'files', storage }),
        library.serviceResource<Spec>({ id: 'http', workloadId: 'web', ports: { http: 8080 } }),
        store.volumes,
        store.statefulSet,
      ),
    );
    await waitForReady();
    expect(get(Builtin.Deployment, 'team-web')?.status?.readyReplicas).toBe(3);
    expect(get(Builtin.DaemonSet, 'team-agent')?.status?.numberReady).toBe(1);
    expect(get(Builtin.StatefulSet, 'team-store')?.status?.readyReplicas).toBe(2);
    expect(get(Builtin.Service, 'team-http')?.spec?.ports).toMatchObject([{ name: 'http', port: 8080 }]);
    for (const name of ['team-files', 'data-team-store-0', 'data-team-store-1'])
      expect(get(Builtin.PersistentVolumeClaim, name)?.spec?.resources?.requests).toEqual({ storage: '2Gi' });
  },
);

exercise(['restrictedPodSpec', 'restricted', 'sh'], 'a Pod has the restricted security settings', async () => {
  const { get, waitForReady } = await deploy(defineWiki(wiki.declareServer()));
  await waitForReady();
  const restricted = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  expect(get(Builtin.Deployment, 'team-server')?.spec?.template.spec).toMatchObject({
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [{ securityContext: restricted, command: expect.arrayContaining(['sh', 'app']) }],
  });
});

exercise(['jobResource'], 'a Job runs once for each value of its inputs', async () => {
  const { admin, get, setTag, waitForReady } = await deploy(defineWiki(wiki.declareJob()));
  const job = () => get(Builtin.Job, 'team-migrate');
  await waitForReady();
  await admin.delete(Builtin.Job, metadataOf('team-migrate'), { propagationPolicy: 'Background' });
  await setTag('1');
  expect(job()).toBeUndefined();
  await setTag('2');
  expect(job()?.status?.succeeded).toBe(1);
});

exercise(['generatedSecret', 'passwordGenerator'], 'a generated password stays the same', async () => {
  const secret = library.generatedSecret<Spec>({ id: 'login', keys: { password: library.passwordGenerator(24) } });
  const { readSecret, setTag, waitForReady } = await deploy(defineWiki(secret));
  await waitForReady();
  const password = readSecret('team-login', 'password');
  expect(password).toHaveLength(24);
  await setTag('2');
  expect(readSecret('team-login', 'password')).toBe(password);
});

exercise(
  ['userSecret', 'config', 'scope.lookup.get(Builtin.Secret, ref)?.digests[key]'],
  'a workload waits for the Secret of a user, and restarts when it changes',
  async () => {
    const [ref, key] = [metadataOf('license'), 'text'];
    const config = (scope: Scope) => scope.lookup.get(Builtin.Secret, ref)?.digests[key];
    const { admin, get, setTag, team } = await deploy(
      defineWiki(
        library.userSecret<Spec>({ id: 'license', name: () => ref.name, key, field: 'tag' }),
        library.deploymentResource<Spec>({ id: 'server', replicas: () => 1, image, pod, config }),
      ),
    );
    await setTag('1');
    expect(team()?.status?.cause).toMatchObject({ kind: 'Secret', name: 'license' });
    const templates = [];
    for (const text of ['trial', 'full']) {
      await admin.apply(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata: ref, stringData: { text } });
      await setTag('1');
      expect(isReady(team())).toBe(true);
      templates.push(get(Builtin.Deployment, 'team-server')?.spec?.template);
    }
    expect(templates[1]).not.toEqual(templates[0]);
  },
);

exercise(['childResource', 'optionalResource'], 'a child exists only while it is enabled', async () => {
  const kind = wiki.defineDatabase();
  const child = library.optionalResource(
    library.childResource({ id: 'db', kind, spec: ({ cr }: Scope) => cr.spec }),
    ({ cr }) => (cr.spec.tag === 'static' ? { reason: 'Disabled', message: 'The wiki has no database' } : undefined),
  );
  const { cr, setTag, team, waitForReady } = await deploy(defineWiki(child), kind);
  await waitForReady();
  expect([isReady(cr('Database', 'team-db')), cr('Database', 'team-db')?.['spec']]).toEqual([true, { tag: '1' }]);
  await setTag('static');
  expect([isReady(team()), cr('Database', 'team-db')]).toEqual([true, undefined]);
});

exercise(
  ['objectResource', 'Observation', 'health', 'reason', 'message', 'stalled', 'requeueAt', 'spec', 'status'],
  'an object of another project reports its health',
  async () => {
    const type: ResourceType = { group: 'batch', version: 'v1', kind: 'CronJob', plural: 'cronjobs', namespaced: true };
    let requeueAt = Infinity;
    const observe = ({ status }: KubeObject, { now }: Scope): Observation => {
      if (!status) return { health: 'blocked', reason: 'NoRun', message: 'The report has not run', stalled: true };
      if (now < requeueAt) return { health: 'progressing', reason: 'Sending', message: 'It is sent', requeueAt };
      return { health: 'ready', reason: 'Sent', message: 'The report was sent' };
    };
    const report = library.objectResource<Spec>({
      id: 'report',
      type,
      desired: () => ({ spec: { schedule: '@daily' } }),
      observe,
    });
    const { admin, clock, get, setTag, team } = await deploy(defineWiki(report));
    await setTag('1');
    expect(get(type, 'team-report')?.['spec']).toEqual({ schedule: '@daily' });
    expect(conditionOf(team(), 'Stalled')).toMatchObject({
      status: 'True',
      reason: 'NoRun',
      message: expect.stringContaining('The report has not run'),
    });
    requeueAt = clock.now() + 7_000;
    await admin.replace(type, { ...get(type, 'team-report')!, status: { runs: 1 } }, { subresource: 'status' });
    await clock.advance(6_000);
    expect(conditionOf(team(), 'Deployed')).toMatchObject({ status: 'False', reason: 'Sending' });
    await clock.advance(3_000);
    expect(isReady(team())).toBe(true);
  },
);

exercise(
  ['defineOperation', 'task', 'isFinal', 'Succeeded', 'Failed'],
  'an operation patches an object of a user, or fails for a final reason',
  async () => {
    const publish = library.task({
      id: 'publish',
      type: Builtin.ConfigMap,
      name: () => 'pages',
      done: 'The pages are published',
      next: (live, { cr }: Scope) => {
        if (cr.spec.tag === 'draft') return { reason: 'Draft', message: 'A draft cannot be published', isFinal: true };
        return live?.data?.['tag'] === cr.spec.tag
          ? undefined
          : { patch: { data: { tag: cr.spec.tag } }, why: 'publishing' };
      },
    });
    const plan = { version: 1, startDeadline: () => '1h', checks: {}, stages: [{ Published: stepOf(publish) }] };
    const { admin, apply, cr, get, team, waitFor } = await deploy(
      library.defineOperation(describeKind('Export'), plan),
    );
    await admin.create(Builtin.ConfigMap, { apiVersion: 'v1', kind: 'ConfigMap', metadata: metadataOf('pages') });
    await apply('Export', 'draft', { tag: 'draft' });
    await waitFor(() => team()?.status?.state === 'Succeeded' && cr('Export', 'draft')?.status?.state === 'Failed');
    expect(get(Builtin.ConfigMap, 'pages')?.data).toEqual({ tag: '1' });
  },
);

exercise(
  ['defineOperator', 'settings.imagePrefix', 'settings.allowedImages', 'redis:7', 'docker.io/library'],
  'only the allowed images run',
  async () => {
    const cases = [
      [{ imagePrefix: 'docker.io/library' }, true],
      [{ imagePrefix: 'example.com' }, false],
      [{ imagePrefix: 'example.com', allowedImages: ['docker.io/library/redis'] }, true],
    ] as const;
    const server = library.deploymentResource<Spec>({
      id: 'server',
      replicas: () => 1,
      image: () => 'redis:7',
      pod: (scope) => library.restrictedPodSpec(scope, { ...wiki.container(scope), image: 'redis:7' }),
    });
    for (const [settings, isAllowed] of cases) {
      const operator = library.defineOperator({ ...wiki.declaration, settings });
      const steps = { Deployed: stepOf(server) };
      const { readTag, setTag } = await deploy(
        library.defineKind({ ...describeKind(), operator }, { version: 1, steps }),
      );
      await setTag('1');
      expect(readTag(), JSON.stringify(settings)).toBe(isAllowed ? '7' : undefined);
    }
  },
);
