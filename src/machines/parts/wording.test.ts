import { describe } from 'vitest';
import { actionCause, snapshotMessages } from '../../../test/support/messages.ts';
import { digest, live, mariadbSaying, marksOf, now, scopeWith } from '../../../test/support/scope.ts';
import { Shell } from '../../../test/support/shell.ts';
import { Builtin, HTTPRoute, type KubeObject } from '../../kube/object.ts';
import { Annotation } from '../engine/annotations.ts';
import type { Certificates, CertificateView } from '../engine/certificates.ts';
import type { Child } from '../engine/child.ts';
import { rabbitmq } from '../rabbitmq.ts';
import { brokerUser } from './access/broker-user.ts';
import { applied } from './applied.ts';
import { skipped } from './data/clean-up.ts';
import { configFiles } from './data/config.ts';
import { unlessOfCluster } from './data/copies.ts';
import { trustedIdentity } from './data/database.ts';
import { neverOlder } from './data/never-older.ts';
import { refusedRelease } from './data/release.ts';
import { roomAt } from './data/room.ts';
import { databaseSecrets, generated, given, password } from './data/secret.ts';
import { volumeOf } from './data/volume.ts';
import { nodeLabel, nodePart } from './nodes/node-part.ts';
import { exposureMethods } from './openstack/exposure.ts';
import type { Blocked } from './pods/job.ts';
import { issued } from './tls/issuer.ts';
import { offerFor } from './tls/signer.ts';

type Given = NonNullable<Parameters<typeof scopeWith<object>>[0]>;

/** A scope for any part. Each situation sets only the fields of the spec that its part reads. */
const scope = (more: Given = {}) => scopeWith<never>(more as Parameters<typeof scopeWith<never>>[0]);
const look = <Spec>(child: Child<Spec>, more: Given = {}) => child.look(scope(more));

describe('Secret', () => {
  const keys = { password: password(32) };
  const secret = (name: string) =>
    live(Builtin.Secret, name, {
      metadata: { creationTimestamp: new Date(now).toISOString() },
      digests: { password: digest('v1') },
    });
  const user = given({ id: 'user', name: () => 'mine', key: 'password', field: 'own' });
  const config = configFiles({ id: 'config', files: () => ({ 'a.conf': ['x'] }) });
  const editedConfig = (fields: object) => {
    const { object } = look(config).due as { object: KubeObject };
    const annotations = { ...object.metadata.annotations, [Annotation.content]: digest('original') };
    const edited = { ...object, metadata: { ...object.metadata, annotations }, digests: {}, ...fields };
    return actionCause(look(config, { objects: [edited] }));
  };

  snapshotMessages({
    'changed value': () => {
      const record = { digests: { 'pw/password': digest('v0') } };
      const edited = { ...secret('a-pw'), rewritten: '2026-01-01T00:00:00Z' };
      return look(generated({ id: 'pw', keys }), { objects: [edited], record }).notes?.[0]?.message;
    },
    'lost and irreplaceable': () => look(generated({ id: 'pw', keys, irreplaceable: () => '<evidence>' })).message,
    'scheduled rotation': () => {
      const child = generated({ id: 'pw', keys, rotate: { as: 'pw', everyHours: () => 1 } });
      return actionCause(look(child, { objects: [secret('a-pw')], now: now + 3_600_000 }));
    },
    'rotation of a password that the user provides': () =>
      look(databaseSecrets()[1]!, {
        spec: { database: { secretName: 'mine' } },
        annotations: { [Annotation.rotate]: 'db-password=1' },
        objects: [secret('a-db-password')],
      }).notes?.[0]?.message,
    'missing user Secret': () => look(user).message,
    'unreadable user Secret': () => look(user, { unread: ['Secret/mine'] }).message,
    'edited configuration': () => editedConfig({}),
    'edited, immutable configuration': () => editedConfig({ immutable: true }),
  });
});

describe('data', () => {
  const storage = () => ({ size: '10Gi' });
  const volume = volumeOf({
    id: 'data',
    component: 'server',
    of: () => 'a',
    replicas: () => 1,
    storage,
    isIdentity: true,
  });
  const claim = (status: object = {}) =>
    live(Builtin.PersistentVolumeClaim, 'data-a-0', {
      metadata: { uid: 'new-uid', annotations: marksOf(Builtin.PersistentVolumeClaim, 'data-a-0') },
      spec: { resources: { requests: { storage: '10Gi' } } },
      status: { phase: 'Bound', ...status },
    });
  const conditions = [{ type: 'ControllerResizeError', status: 'True', message: '<CSI message>' }];
  const replaced = { record: { dataID: 'old-uid' }, peers: { database: mariadbSaying({ dataID: 'new-uid' }) } };
  const df = 'echo "/dev/x 10485760 1 409600 1% /data"';

  snapshotMessages({
    'replaced volume': () => look(volume, { ...replaced, objects: [claim()] }).message,
    'replaced database': () => (trustedIdentity(scope(replaced)) as Blocked).blocked.message,
    'failed resize': () => look(volume, { objects: [claim({ capacity: { storage: '5Gi' }, conditions })] }).message,
    'nearly full volume': () => {
      const shell = new Shell({ df });
      const { stdout } = shell.run(roomAt('/data'));
      shell.end();
      return stdout;
    },
    'single server on the data of a cluster': () =>
      unlessOfCluster(
        scope({ kind: 'MariaDB', record: { volumes: { 'data-0': 'uid' } } }),
        { id: 'data', of: () => 'a' },
        'galeraEnabled: true',
      )?.unknown.message,
    'server older than its data': () => {
      const workload = applied({
        id: 'server',
        type: Builtin.StatefulSet,
        suffix: '',
        want: () => ({ object: live(Builtin.StatefulSet, 'a') }),
      });
      const child = neverOlder(workload, { image: () => 'mariadb:10.11' });
      return look(child, {
        objects: [claim()],
        record: { jobOutputs: { 'server-started': '11.4', 'server-claims': 'new-uid' } },
      }).message;
    },
  });
});

describe('skipped clean-up', () => {
  const message = (more: Given) =>
    skipped(scope(more), { peer: 'database', made: 'db-create', what: '<result>' })?.message;
  const record = { jobs: { 'db-create': {} } };

  snapshotMessages({
    'nothing was created': () => message({}),
    'terminating namespace': () => message({ record, namespaceTerminating: true }),
    'deleted dependency': () => message({ record }),
    'deleted configuration': () => message({ record, peers: { database: mariadbSaying({}) } }),
  });
});

describe('rejected release', () => {
  const message = (release: string, image: string) =>
    refusedRelease(scope({ spec: { image }, record: { release } }), image)?.blocked.message;

  snapshotMessages({
    unknown: () => message('2025.1', 'keystone:2024.1'),
    downgrade: () => message('2025.2', 'keystone:2025.1'),
    'too far ahead, two possible steps': () => message('2025.1', 'keystone:2026.2'),
    'too far ahead, one possible step': () => message('2025.2', 'keystone:2026.2'),
  });
});

describe('disabled node component', () => {
  const daemons = applied({
    id: 'switch',
    type: Builtin.DaemonSet,
    want: () => ({ object: live(Builtin.DaemonSet, 'a') }),
  });
  const part = nodePart(daemons, { what: '<component>', nodes: ({ name }) => nodeLabel('network', 'ns', name) });
  const message = (level?: string, name = 'a') => {
    const labels = level === undefined ? {} : { 'pod-security.kubernetes.io/enforce': level };
    const objects = [live(Builtin.Namespace, 'ns', { metadata: { labels } })];
    return look(part, { name, objects, settings: { allowPrivileged: true } }).message;
  };

  snapshotMessages({
    'without --allow-privileged': () => look(part).message,
    'namespace without a Pod Security level': () => message(),
    'namespace with another Pod Security level': () => message('baseline'),
    'node label too long': () => message('privileged', 'a'.repeat(61)),
  });
});

describe('certificate', () => {
  const names = ['a-api.ns.svc'];
  const ca: CertificateView = {
    pem: 'ca',
    subject: 'CN=ca',
    issuer: 'CN=ca',
    subjectKeyID: undefined,
    authorityKeyID: undefined,
    names: [],
    notBefore: 0,
    isAuthority: true,
  };
  const leaf = { ...ca, pem: 'leaf', subject: 'CN=leaf', names, isAuthority: false };
  const issuerRef = { kind: 'ClusterIssuer', name: 'site' };
  const fault = (tls: object, secret: string, content: Partial<Certificates>) => {
    const certificates = { chain: [], authorities: [], hasKey: true, ...content };
    const objects = [live(Builtin.Secret, secret, { certificates })];
    return offerFor(scope({ spec: { tls }, objects }), names).fault?.message;
  };
  const caFault = (content: Partial<Certificates>) => fault({ caSecretName: 'mine' }, 'mine', content);
  const issuedFault = (certificate: CertificateView, tls: object = {}) =>
    fault({ issuerRef, ...tls }, 'a-issued-tls', { chain: [certificate] });
  const request = issued(() => names);
  const spec = { tls: { issuerRef } };

  snapshotMessages({
    'CA Secret without a certificate': () => caFault({}),
    'CA Secret with the wrong key': () => caFault({ chain: [ca], hasKey: false }),
    'CA Secret with a leaf certificate': () => caFault({ chain: [leaf, ca] }),
    'expired CA': () => caFault({ chain: [{ ...ca, notAfter: now }] }),
    'issued for other names': () => issuedFault({ ...leaf, names: ['example.org'] }),
    'issued without its CA': () => issuedFault(leaf),
    'issued by another CA than the one in caSecretName': () => issuedFault(leaf, { caSecretName: 'root' }),
    'not issued yet': () => {
      const { object } = look(request, { spec }).due as { object: KubeObject };
      return look(request, { spec, objects: [object] }).message;
    },
    'cert-manager not installed': () => {
      const base = scope({ spec });
      return request.look({ ...base, lookup: { ...base.lookup, isServed: () => false } }).message;
    },
  });
});

describe('public endpoint', () => {
  const check = (object: KubeObject) =>
    exposureMethods.find(({ type }) => type.kind === object.kind)?.check(object, { gateway: parentRef })?.message;
  const parentRef = { name: 'public', namespace: 'gateways' };
  const route = (...conditions: readonly object[]) =>
    live(HTTPRoute, 'c-nova', {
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
    'Ingress without an address': () => check(live(Builtin.Ingress, 'c-nova', { spec: {} })),
    'load balancer without an address': () =>
      check(live(Builtin.Service, 'c-nova', { spec: { type: 'LoadBalancer' } })),
  });
});

describe('least privilege', () => {
  snapshotMessages({
    'broker without per-service users': () => {
      const peer = () => ({
        kind: 'RabbitMQ',
        name: 'rabbitmq',
        object: live(rabbitmq.type, 'rabbitmq', { spec: {} }),
      });
      return brokerUser().unless?.({ ...scope(), peer })?.message;
    },
  });
});
