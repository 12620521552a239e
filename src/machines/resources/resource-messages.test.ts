import { describe } from 'vitest';
import { actionCause, snapshotMessages } from '../../../test/support/messages.ts';
import {
  digest,
  buildLiveObject,
  readyMariaDbWithStatus,
  ownershipAnnotationsFor,
  now,
  createRenderContext,
} from '../../../test/support/render-context.ts';
import { ShellScriptRunner } from '../../../test/support/shell.ts';
import { Builtin, HTTPRoute, type KubeObject } from '../../kube/object.ts';
import type { SecretCertificates, ParsedCertificate } from '../engine/certificates.ts';
import type { ManagedResource } from '../engine/managed-resource.ts';
import { serverSideAppliedResource } from './applied-resource.ts';
import { cleanupJob } from '../openstack/clients/cleanup.ts';
import { configSecret } from '../openstack/config/config-secret.ts';
import { rejectStandaloneOnClusterData } from './clustering/replicated-volumes.ts';
import { verifyDatabaseDataID, databasePasswordSecrets } from '../openstack/database/database.ts';
import { preventDowngrade } from '../openstack/upgrade/downgrade-guard.ts';
import { checkReleaseCompatibility } from '../openstack/upgrade/release-check.ts';
import { diskSpaceProbeScript } from './pods/disk-space-probe.ts';
import { generatedSecret, userSecret, passwordGenerator } from './data/secret.ts';
import { singleReplicaVolume } from './data/volume.ts';
import { nodeRoleLabel, privilegedNodeAgent } from '../openstack/nodes/node-agent.ts';
import { exposureMethods } from '../openstack/kinds/control-plane/exposure.ts';
import { certManagerCertificate } from '../openstack/tls/cert-manager.ts';
import { buildCandidateCertificate } from '../openstack/tls/candidate-certificate.ts';
import { shellCommand } from '../engine/asset.ts';
import { Annotation } from '../openstack/operator.ts';
import type { BlockedResult } from './jobs/job-options.ts';

type ScopeOptions = NonNullable<Parameters<typeof createRenderContext<object>>[0]>;

/** Returns a render context for any managed resource. Each case sets only the spec fields that its resource reads. */
const scope = (overrides: ScopeOptions = {}) =>
  createRenderContext<never>(overrides as Parameters<typeof createRenderContext<never>>[0]);
const observe = <Spec>(resource: ManagedResource<Spec>, overrides: ScopeOptions = {}) =>
  resource.observe(scope(overrides));

describe('Secret', () => {
  const keys = { password: passwordGenerator(32) };
  const secret = (name: string) =>
    buildLiveObject(Builtin.Secret, name, {
      metadata: { creationTimestamp: new Date(now).toISOString() },
      digests: { password: digest('v1') },
    });
  const user = userSecret({ id: 'user', name: () => 'mine', key: 'password', field: 'own' });
  const config = configSecret({ id: 'config', files: () => ({ 'a.conf': ['x'] }) });
  const editedConfig = (fields: object) => {
    const { object } = observe(config).action as { object: KubeObject };
    const annotations = { ...object.metadata.annotations, [Annotation.content]: digest('original') };
    const edited = { ...object, metadata: { ...object.metadata, annotations }, digests: {}, ...fields };
    return actionCause(observe(config, { objects: [edited] }));
  };

  snapshotMessages({
    'changed value': () => {
      const record = { digests: { 'pw/password': digest('v0') } };
      const edited = { ...secret('a-pw'), externallyModifiedAt: '2026-01-01T00:00:00Z' };
      return observe(generatedSecret({ id: 'pw', keys }), { objects: [edited], checkpoint: record }).events?.[0]
        ?.message;
    },
    'lost and irreplaceable': () =>
      observe(generatedSecret({ id: 'pw', keys, findDependentData: () => '<evidence>' })).message,
    'scheduled rotation': () => {
      const resource = generatedSecret({ id: 'pw', keys, rotate: { target: 'pw', everyHours: () => 1 } });
      return actionCause(observe(resource, { objects: [secret('a-pw')], now: now + 3_600_000 }));
    },
    'rotation of a password that the user provides': () =>
      observe(databasePasswordSecrets()[1]!, {
        spec: { database: { secretName: 'mine' } },
        annotations: { [Annotation.rotate]: 'db-password=1' },
        objects: [secret('a-db-password')],
      }).events?.[0]?.message,
    'missing user Secret': () => observe(user).message,
    'unreadable user Secret': () => observe(user, { unreadable: ['Secret/mine'] }).message,
    'edited configuration': () => editedConfig({}),
    'edited, immutable configuration': () => editedConfig({ immutable: true }),
  });
});

describe('data', () => {
  const storage = () => ({ size: '10Gi' });
  const volume = singleReplicaVolume({
    id: 'data',
    component: 'server',
    statefulSetName: () => 'a',
    replicas: () => 1,
    storage,
    definesDataID: true,
  });
  const claim = (status: object = {}) =>
    buildLiveObject(Builtin.PersistentVolumeClaim, 'data-a-0', {
      metadata: { uid: 'new-uid', annotations: ownershipAnnotationsFor(Builtin.PersistentVolumeClaim, 'data-a-0') },
      spec: { resources: { requests: { storage: '10Gi' } } },
      status: { phase: 'Bound', ...status },
    });
  const conditions = [{ type: 'ControllerResizeError', status: 'True', message: '<CSI message>' }];
  const replaced = {
    checkpoint: { dataID: 'old-uid' },
    dependencies: { database: readyMariaDbWithStatus({ dataID: 'new-uid' }) },
  };
  const df = 'echo Filesystem; echo "/dev/x 10485760 1 409600 1% /data"';

  snapshotMessages({
    'replaced volume': () => observe(volume, { ...replaced, objects: [claim()] }).message,
    'replaced database': () => (verifyDatabaseDataID(scope(replaced)) as BlockedResult).blocked.message,
    'failed resize': () => observe(volume, { objects: [claim({ capacity: { storage: '5Gi' }, conditions })] }).message,
    'nearly full volume': () => {
      const shell = new ShellScriptRunner({ df });
      const { stdout } = shell.runCommand(shellCommand(diskSpaceProbeScript, '/data'));
      shell.dispose();
      return stdout;
    },
    'single server on the data of a cluster': () =>
      rejectStandaloneOnClusterData(
        scope({ kind: 'MariaDB', checkpoint: { volumes: { 'data-0': 'uid' } } }),
        { id: 'data', statefulSetName: () => 'a' },
        'galeraEnabled: true',
      )?.unknown.message,
    'server older than its data': () => {
      const workload = serverSideAppliedResource({
        id: 'server',
        type: Builtin.StatefulSet,
        suffix: '',
        desired: () => ({ object: buildLiveObject(Builtin.StatefulSet, 'a') }),
      });
      const resource = preventDowngrade(workload, { image: () => 'mariadb:10.11' });
      return observe(resource, {
        objects: [claim()],
        checkpoint: { entries: { 'data/server-started': '["11.4"]', 'data/server-claims': '["new-uid"]' } },
      }).message;
    },
  });
});

describe('skipped clean-up', () => {
  const message = (overrides: ScopeOptions) =>
    cleanupJob(generatedSecret({ id: 'any', keys: {} }), {
      dependency: 'database',
      setupJobId: 'db-create',
      messagePrefix: '<result>',
    }).observe(scope(overrides)).message;
  const record = { jobs: { 'db-create': {} } };

  snapshotMessages({
    'nothing was created': () => message({}),
    'terminating namespace': () => message({ checkpoint: record, namespaceTerminating: true }),
    'deleted dependency': () => message({ checkpoint: record }),
    'deleted configuration': () =>
      message({ checkpoint: record, dependencies: { database: readyMariaDbWithStatus({}) } }),
  });
});

describe('rejected release', () => {
  const message = (release: string, image: string) =>
    checkReleaseCompatibility(scope({ spec: { image }, checkpoint: { release } }), image)?.blocked.message;

  snapshotMessages({
    unknown: () => message('2025.1', 'keystone:2024.1'),
    downgrade: () => message('2025.2', 'keystone:2025.1'),
    'too far ahead, two possible steps': () => message('2025.1', 'keystone:2026.2'),
    'too far ahead, one possible step': () => message('2025.2', 'keystone:2026.2'),
  });
});

describe('disabled node component', () => {
  const daemonSet = serverSideAppliedResource({
    id: 'switch',
    type: Builtin.DaemonSet,
    desired: () => ({ object: buildLiveObject(Builtin.DaemonSet, 'a') }),
  });
  const component = privilegedNodeAgent(daemonSet, {
    displayName: '<component>',
    nodeSelector: ({ name }) => nodeRoleLabel('network', 'ns', name),
  });
  const message = (level?: string, name = 'a') => {
    const labels = level === undefined ? {} : { 'pod-security.kubernetes.io/enforce': level };
    const objects = [buildLiveObject(Builtin.Namespace, 'ns', { metadata: { labels } })];
    return observe(component, { name, objects, settings: { allowPrivileged: true } }).message;
  };

  snapshotMessages({
    'without --allow-privileged': () => observe(component).message,
    'namespace without a Pod Security level': () => message(),
    'namespace with another Pod Security level': () => message('baseline'),
    'node label too long': () => message('privileged', 'a'.repeat(61)),
  });
});

describe('certificate', () => {
  const names = ['a-api.ns.svc'];
  const ca: ParsedCertificate = {
    pem: 'ca',
    subject: 'CN=ca',
    issuer: 'CN=ca',
    subjectKeyID: undefined,
    authorityKeyID: undefined,
    dnsNames: [],
    notBefore: 0,
    isCA: true,
  };
  const leaf = { ...ca, pem: 'leaf', subject: 'CN=leaf', dnsNames: names, isCA: false };
  const issuerRef = { kind: 'ClusterIssuer', name: 'site' };
  const fault = (tls: object, secret: string, content: Partial<SecretCertificates>) => {
    const certificates = { chain: [], caCertificates: [], hasMatchingKey: true, ...content };
    const objects = [buildLiveObject(Builtin.Secret, secret, { certificates })];
    return buildCandidateCertificate(scope({ spec: { tls }, objects }), names).problem?.message;
  };
  const caFault = (content: Partial<SecretCertificates>) => fault({ caSecretName: 'mine' }, 'mine', content);
  const issuedFault = (certificate: ParsedCertificate, tls: object = {}) =>
    fault({ issuerRef, ...tls }, 'a-issued-tls', { chain: [certificate] });
  const request = certManagerCertificate(() => names);
  const spec = { tls: { issuerRef } };

  snapshotMessages({
    'CA Secret without a certificate': () => caFault({}),
    'CA Secret with the wrong key': () => caFault({ chain: [ca], hasMatchingKey: false }),
    'CA Secret with a leaf certificate': () => caFault({ chain: [leaf, ca] }),
    'expired CA': () => caFault({ chain: [{ ...ca, notAfter: now }] }),
    'issued for other names': () => issuedFault({ ...leaf, dnsNames: ['example.org'] }),
    'issued without its CA': () => issuedFault(leaf),
    'issued by another CA than the one in caSecretName': () => issuedFault(leaf, { caSecretName: 'root' }),
    'not issued yet': () => {
      const { object } = observe(request, { spec }).action as { object: KubeObject };
      return observe(request, { spec, objects: [object] }).message;
    },
    'cert-manager not installed': () => {
      const base = scope({ spec });
      return request.observe({ ...base, lookup: { ...base.lookup, isServed: () => false } }).message;
    },
  });
});

describe('public endpoint', () => {
  const check = (object: KubeObject) =>
    exposureMethods.find(({ type }) => type.kind === object.kind)?.check(object, { gateway: parentRef })?.message;
  const parentRef = { name: 'public', namespace: 'gateways' };
  const route = (...conditions: readonly object[]) =>
    buildLiveObject(HTTPRoute, 'c-nova', {
      spec: { hostnames: ['example.org'], parentRefs: [parentRef] },
      status: { parents: [{ parentRef, conditions }] },
    });
  const rejected = { type: 'Accepted', status: 'False', reason: '<reason>', message: '<controller message>' };

  snapshotMessages({
    'route without a controller': () => check(route()),
    'rejected route': () => check(route(rejected)),
    'route with an unresolved backend': () =>
      check(route({ ...rejected, status: 'True' }, { ...rejected, type: 'ResolvedRefs' })),
    'route that is being updated': () => check(route({ ...rejected, observedGeneration: -1 })),
    'Ingress without an address': () => check(buildLiveObject(Builtin.Ingress, 'c-nova', { spec: {} })),
    'load balancer without an address': () =>
      check(buildLiveObject(Builtin.Service, 'c-nova', { spec: { type: 'LoadBalancer' } })),
  });
});
