// @module-tag gate
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { apiVersionOf, type KubeObject, Builtin } from '../../src/kube/object.ts';
import { connectToRealApiServer } from '../sandbox-conformance/real-target.ts';
import { resourceTypeOf, ScenarioContext } from '../scenarios/harness.ts';
import { findCelRule, celMessagePattern, readPolicyRules } from '../support/cel-rules.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { testClusterEnv, OperatorProcess } from './operator.ts';
import { Annotation, deletionPolicyName, ENABLED_LABEL } from '../../src/machines/openstack/operator.ts';
import { buildRbacRules } from '../../src/tools/codegen/rbac.ts';
import { kinds } from '../../src/machines/index.ts';
import { checkDeletionProtection, checkNamespace } from '../../src/tools/cli/commands/preflight/installation.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import { runKubectlPlugin } from '../support/plugin.ts';
import { isGate } from '../support/tier.ts';
import { readReferenceCloud } from '../support/reference-cloud.ts';
import { startApiServerHarness } from './harness.ts';
import { roleWithBinding } from './rbac.ts';

const [plain, privileged] = [`plain-${process.pid}`, `privileged-${process.pid}`] as const;
const disabled = `disabled-${process.pid}`;
const managedLabels = { 'app.kubernetes.io/managed-by': 'openstack-operator' };

/**
 * Returns a pattern that matches the error message of a rule in config/policy. `part` selects the rule by its CEL
 * expression.
 */
const deniedBy = (part: string, file = 'account'): RegExp =>
  celMessagePattern(findCelRule(readPolicyRules(`config/policy/${file}.yaml`), part));

const missingLabel = deniedBy("labels['app.kubernetes.io/managed-by']");
const unownedObject = deniedBy('variables.isKey || variables.wasManaged');
const userResource = deniedBy('!variables.isResource');
const noServiceAccount = deniedBy('serviceAccountName');
const onlyMonitorAccess = deniedBy('roleRef');
const notEnabled = deniedBy(ENABLED_LABEL);
const operatorNamespace = deniedBy('request.userInfo.username');

beforeAll(() => {
  const labels = { [ENABLED_LABEL]: 'true', 'pod-security.kubernetes.io/enforce': 'privileged' };
  applyAll(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: plain, labels: { [ENABLED_LABEL]: 'true' } } },
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: disabled } },
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: privileged, labels } },
    object('Secret', { data: { key: 'eA==' } }, { name: 'of-another', labels: {} }),
    object('Memcached', { spec: {} }, { name: 'of-a-person', labels: {} }),
    monitorAccess('bound').role(),
  );
});
afterAll(() => void kubectl('delete', 'namespace', plain, privileged, disabled, '--wait=false'));

function object(kind: string, rest: object = {}, metadata: object = {}): KubeObject {
  const common = { name: 'a', namespace: plain, labels: managedLabels };
  return { apiVersion: apiVersionOf(resourceTypeOf(kind)), kind, metadata: { ...common, ...metadata }, ...rest };
}

/**
 * Returns a workload like the ones that the operator creates. To test a rejection, override one field with `pod` or
 * `container`.
 */
function workload(kind: string, pod: object = {}, container: object = {}, namespace: string = plain): KubeObject {
  const labels = { app: 'a' };
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const containers = [{ name: 'a', image: 'a', securityContext, ...container }];
  const template = { metadata: { labels }, spec: { automountServiceAccountToken: false, containers, ...pod } };
  return object(kind, { spec: { selector: { matchLabels: labels }, template } }, { namespace });
}

/** Returns the objects that give the monitor of the control plane `name` access to its result. */
function monitorAccess(name: string) {
  const result = `${name}-monitor-result`;
  const subject = { kind: 'ServiceAccount', name: result, namespace: plain };
  const rule = { apiGroups: [''], resources: ['configmaps'], resourceNames: [result], verbs: ['get', 'patch'] };
  const roleRef = { apiGroup: Builtin.Role.group, kind: 'Role', name: result };
  const pod = { serviceAccountName: result, automountServiceAccountToken: true };
  return {
    role: (change: object = {}) => object('Role', { rules: [{ ...rule, ...change }] }, { name: result }),
    binding: (change: object = {}) =>
      object('RoleBinding', { roleRef, subjects: [{ ...subject, ...change }] }, { name: result }),
    deployment: (own: string) => object('Deployment', { spec: workload('Deployment', pod)['spec'] }, { name: own }),
  };
}
const monitor = monitorAccess('cloud');

const privilegedContainer = { securityContext: { privileged: true } };
const nodeAgentPod = (namespace: string) => ({
  hostNetwork: true,
  nodeSelector: { 'openstack.k8s.io/network': `${namespace}.ovn` },
});

const server = connectToRealApiServer(testClusterEnv('KUBECONFIG'));
afterAll(() => server.close());

const serviceAccount = (namespace: string, name: string): string => `system:serviceaccount:${namespace}:${name}`;
const operator = serviceAccount('openstack-operator', 'openstack-operator');
const admin = undefined;

/** Sends a dry-run request as a user. Returns `allowed`, or the error message of the API server. */
async function dryRun(user: string | undefined, method: string, path: string, body?: object): Promise<string> {
  const headers = {
    'Content-Type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    ...(user === admin ? {} : { 'Impersonate-User': user }),
  };
  const { status, text } = await server.send({
    method,
    path: `${path}?dryRun=All`,
    headers,
    body: JSON.stringify(body),
  });
  return status < 300 ? 'allowed' : (JSON.parse(text) as { message: string }).message;
}

function collectionPath(kind: string, namespace: string | undefined): string {
  const type = resourceTypeOf(kind);
  const api = `/${type.group === '' ? 'api' : 'apis'}/${apiVersionOf(type)}`;
  return `${api}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${type.plural}`;
}

const create = (user: string | undefined, manifest: KubeObject): Promise<string> =>
  dryRun(user, 'POST', collectionPath(manifest.kind, manifest.metadata.namespace), manifest);

/**
 * How long to poll until a new admission policy or RBAC rule takes effect. The API server applies them asynchronously.
 */
const propagation = { timeout: 120_000 };
const eventually = (request: () => Promise<string>) => expect.poll(request, propagation);

const secretPath = `${collectionPath('Secret', plain)}/of-another`;
const resourcePath = `${collectionPath('Memcached', plain)}/of-a-person`;

describe("the admission policy for the operator's ServiceAccount", () => {
  beforeAll(() =>
    vi.waitFor(
      async () => expect(await create(operator, object('Secret', {}, { labels: {} }))).toMatch(missingLabel),
      propagation,
    ),
  );

  it('allows the operator to create a Pod only in a dry run', async () => {
    const pod = object('Pod', { spec: { containers: [{ name: 'a', image: 'a' }] } });
    await eventually(() => create(operator, pod)).toBe('allowed');
    const headers = { 'Content-Type': 'application/json', 'Impersonate-User': operator };
    const { text } = await server.send({
      method: 'POST',
      path: collectionPath('Pod', plain),
      headers,
      body: JSON.stringify(pod),
    });
    expect((JSON.parse(text) as { message: string }).message).toMatch(deniedBy('request.dryRun'));
  });

  it('allows the operator to change a Pod only to detach it while it is terminating', async () => {
    const uid = kubectl('get', 'secret', 'of-another', '-n', plain, '-o=jsonpath={.metadata.uid}');
    const ownerReferences = [{ apiVersion: 'v1', kind: 'Secret', name: 'of-another', uid }];
    const metadata = { name: 'stuck', ownerReferences, finalizers: ['example.org/keep'] };
    kubectl('wait', '-n', plain, '--for=create', 'serviceaccount/default');
    // A simulated node would remove the finalizer, so the Pod stays unscheduled.
    applyAll(object('Pod', { spec: { schedulerName: 'none', containers: [{ name: 'a', image: 'a' }] } }, metadata));
    onTestFinished(
      () => void kubectl('patch', 'pod', 'stuck', '-n', plain, '--type=merge', '-p={"metadata":{"finalizers":null}}'),
    );
    const patch = (body: object) => dryRun(operator, 'PATCH', `${collectionPath('Pod', plain)}/stuck`, body);
    const [detachment, denied] = [{ metadata: { ownerReferences: null } }, deniedBy('deletionTimestamp')];
    expect(await patch(detachment)).toMatch(denied);
    kubectl('delete', 'pod', 'stuck', '-n', plain, '--wait=false');
    expect(await patch(detachment)).toBe('allowed');
    expect(await patch({ ...detachment, spec: { activeDeadlineSeconds: 1 } })).toMatch(denied);
    expect(await patch({ metadata: { finalizers: null } })).toMatch(denied);
  });

  it.each([
    ['a Deployment', workload('Deployment')],
    ['a Secret', object('Secret', { type: 'Opaque' })],
    ['the Role of the monitor', monitor.role()],
    ['the RoleBinding of the monitor', monitorAccess('bound').binding()],
    ['the monitor with its token', monitor.deployment('cloud-monitor')],
    ['a Service', object('Service', { spec: { ports: [{ port: 80 }] } })],
    [
      'a node agent on nodes that are labeled for it',
      workload('DaemonSet', nodeAgentPod(privileged), privilegedContainer, privileged),
    ],
  ])('allows the operator to create %s', async (_, manifest) => {
    expect(await create(operator, manifest)).toBe('allowed');
  });

  const onlyNodeAgents = deniedBy('variables.isNodeAgent');
  const systemNamespace = deniedBy("startsWith('kube-')");
  const tokenSecret = { type: 'kubernetes.io/service-account-token' };
  const defaultAccountMetadata = { annotations: { 'kubernetes.io/service-account.name': 'default' } };
  const hostPathPod = { volumes: [{ name: 'a', hostPath: { path: '/a' } }] };
  it.each([
    ['a privileged container', workload('DaemonSet', {}, privilegedContainer), onlyNodeAgents],
    ['the host network', workload('DaemonSet', nodeAgentPod(plain)), onlyNodeAgents],
    ['a hostPath volume', workload('Deployment', hostPathPod), onlyNodeAgents],
    [
      'a node agent on the nodes of another control plane',
      workload('DaemonSet', nodeAgentPod('another'), {}, privileged),
      onlyNodeAgents,
    ],
    [
      'a node agent that is not a DaemonSet',
      workload('Deployment', nodeAgentPod(privileged), {}, privileged),
      onlyNodeAgents,
    ],
    ['a ServiceAccount for its Pods', workload('Deployment', { serviceAccountName: 'another' }), noServiceAccount],
    ['a token in its Pods', workload('Deployment', { automountServiceAccountToken: true }), noServiceAccount],
    ["another Pod with the monitor's token", monitor.deployment('cloud-api'), noServiceAccount],
    ['another ServiceAccount', object('ServiceAccount'), onlyMonitorAccess],
    ['a Role for Secrets', monitor.role({ resources: ['secrets'] }), onlyMonitorAccess],
    ['a Role for all ConfigMaps', monitor.role({ resourceNames: [] }), onlyMonitorAccess],
    ['a RoleBinding for another subject', monitorAccess('bound').binding({ name: 'default' }), onlyMonitorAccess],
    ['a ServiceAccount token Secret', object('Secret', tokenSecret, defaultAccountMetadata), deniedBy("'Opaque'")],
    ['a workload in kube-system', workload('Deployment', {}, {}, 'kube-system'), systemNamespace],
    ['a Secret in kube-system', object('Secret', {}, { namespace: 'kube-system' }), systemNamespace],
    [
      'a workload in its own namespace',
      workload('Deployment', {}, {}, 'openstack-operator'),
      new RegExp(`${operatorNamespace.source}|${notEnabled.source}`),
    ],
    ['an object without the managed-by label', object('Secret', {}, { labels: {} }), missingLabel],
    [
      'an ExternalName Service',
      object('Service', { spec: { type: 'ExternalName', externalName: 'a.b' } }),
      deniedBy("'ExternalName'"),
    ],
    ['a custom resource that no control plane owns', object('Memcached', { spec: {} }), userResource],
  ])('rejects %s', async (_, manifest, expectedMessage) => {
    expect(await create(operator, manifest)).toMatch(expectedMessage);
    expect(await create(admin, manifest)).toBe('allowed');
  });

  const owner = { apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OpenStackControlPlane', name: 'none', uid: 'none' };

  it('rejects updates and deletion of an unowned object until a user marks it for adoption', async () => {
    const content = { data: { key: 'eQ==' } };
    expect(await dryRun(operator, 'PATCH', secretPath, content)).toMatch(unownedObject);
    expect(await dryRun(operator, 'DELETE', secretPath)).toMatch(unownedObject);
    kubectl('annotate', 'secret', 'of-another', '-n', plain, 'openstack.k8s.io/allow-adoption-by=Keystone/keystone');
    expect(await dryRun(operator, 'PATCH', secretPath, content)).toBe('allowed');
    kubectl('annotate', 'secret', 'of-another', '-n', plain, 'openstack.k8s.io/allow-adoption-by-');
  });

  it.each([
    ['the managed-by label', { labels: managedLabels }],
    [
      'the allow-adoption-by annotation',
      { annotations: { 'openstack.k8s.io/allow-adoption-by': 'Keystone/keystone' } },
    ],
    ['a signature', { annotations: { 'openstack.k8s.io/signature': 'x' } }],
    ['a controller reference', { ownerReferences: [{ ...owner, controller: true }] }],
    ['a reference to a missing owner, which causes garbage collection', { ownerReferences: [owner] }],
  ])('prevents the operator from taking control of an object by adding %s', async (_, metadata) => {
    expect(await dryRun(operator, 'PATCH', secretPath, { metadata })).toMatch(unownedObject);
    expect(await dryRun(operator, 'PATCH', resourcePath, { metadata })).toMatch(userResource);
    expect(await dryRun(operator, 'PATCH', resourcePath, { metadata, spec: { replicas: 0 } })).toMatch(userResource);
  });

  it("allows finalizers and annotations on a user's custom resource, but no spec change or deletion", async () => {
    const metadata = { annotations: { a: 'b' }, finalizers: ['openstack.k8s.io/cleanup'] };
    expect(await dryRun(operator, 'PATCH', resourcePath, { metadata })).toBe('allowed');
    expect(await dryRun(operator, 'PATCH', resourcePath, { spec: { replicas: 0 } })).toMatch(userResource);
    expect(await dryRun(operator, 'DELETE', resourcePath)).toMatch(userResource);
  });
});

describe('every kind that RBAC lets the operator write', () => {
  const { spec } = workload('Deployment') as KubeObject & { spec: { template: { spec: object } } };
  const event = { eventTime: '2026-01-01T00:00:00.000000Z', reportingInstance: 'a', action: 'A', reason: 'A' };
  /** The required fields of each kind. The API server validates an object before it evaluates the policies. */
  const fields: Record<string, object> = {
    Deployment: { spec: { ...spec, replicas: 0 } },
    StatefulSet: { spec: { ...spec, replicas: 0 } },
    DaemonSet: { spec: workload('DaemonSet', { nodeSelector: { a: 'none' } })['spec'] },
    Job: { spec: { suspend: true, template: { spec: { ...spec.template.spec, restartPolicy: 'Never' } } } },
    Pod: { spec: spec.template.spec },
    Service: { spec: { ports: [{ port: 80 }] } },
    PersistentVolumeClaim: { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } } },
    Ingress: { spec: { rules: [{ host: 'example.org' }] } },
    Event: { ...event, type: 'Normal', reportingController: 'another' },
  };
  const writable = buildRbacRules(kinds).namespaced.flatMap(({ apiGroups: [group], resources, verbs }) =>
    resources
      .filter((plural) => !plural.includes('/') && verbs.some((verb) => !['get', 'list', 'watch'].includes(verb)))
      .map((plural) => ({ group, plural, verbs })),
  );
  const builtin = writable.flatMap(({ group, plural, verbs }) =>
    Object.values(Builtin).flatMap((type) =>
      type.group === group && type.plural === plural ? { kind: type.kind, verbs } : [],
    ),
  );
  beforeAll(() => {
    for (const name of [plain, disabled]) kubectl('wait', '-n', name, '--for=create', 'serviceaccount/default');
  });

  it.each(['account', 'enabled-namespaces'])(
    'is matched by the policy %s, even if its CRD is not installed',
    (name) => {
      const path = '-o=jsonpath={.spec.matchConstraints.resourceRules[*].resources[*]}';
      const matched = kubectl('get', 'validatingadmissionpolicy', `openstack-operator-${name}`, path).split(' ');
      expect(matched).toEqual(expect.arrayContaining(['httproutes', ...writable.map(({ plural }) => plural)]));
    },
  );

  it.each(builtin)('$kind is writable only if it is managed and its namespace is enabled', async ({ kind, verbs }) => {
    for (const [namespace, prefix, expected] of [
      [plain, 'managed', /^allowed$/],
      [plain, 'foreign', new RegExp(`${missingLabel.source}|${unownedObject.source}`)],
      [disabled, 'managed', notEnabled],
    ] as const) {
      // The operator's ServiceAccounts and RBAC objects must have this suffix.
      const name = `${prefix}-monitor-result`;
      const metadata = { name, namespace, labels: prefix === 'managed' ? managedLabels : {} };
      const roleRef = kind === 'RoleBinding' && { roleRef: { apiGroup: Builtin.Role.group, kind: 'Role', name } };
      if (roleRef) applyAll(object('Role', {}, metadata));
      const rules = kind === 'Role' && { rules: monitorAccess(prefix).role()['rules'] };
      const manifest = object(kind, { ...fields[kind], ...roleRef, ...rules, regarding: { namespace } }, metadata);
      const path = collectionPath(kind, namespace);
      const results = verbs.includes('create') ? [await create(operator, manifest)] : [];
      const headers = { 'Content-Type': 'application/json' };
      await server.send({ method: 'POST', path, headers, body: JSON.stringify(manifest) });
      for (const verb of verbs.filter((each) => ['patch', 'delete'].includes(each)))
        results.push(await dryRun(operator, verb.toUpperCase(), `${path}/${name}`, verb === 'patch' ? {} : undefined));
      expect(results).toEqual(results.map(() => expect.stringMatching(expected)));
    }
  });
});

describe('a namespace that is not enabled', () => {
  const command = `kubectl label --overwrite namespace ${disabled} ${ENABLED_LABEL}=true`;
  const connect = async (kubeconfig: string) => {
    const client = new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig }), { fieldManager: 'test', clock });
    onTestFinished(() => client.close());
    return client;
  };
  const memcached = object('Memcached', { spec: {} }, { namespace: disabled, labels: {} });

  it('rejects a new custom resource with the command to run, and fails the preflight check', async () => {
    expect(await create(admin, memcached)).toContain(command);
    const client = await connect(testClusterEnv('KUBECONFIG'));
    const findings = await checkNamespace(client, disabled, resourceTypeOf('Memcached'), memcached);
    expect(findings).toMatchObject([{ status: 'failed' }]);
  });

  it('keeps the command in the error for a Secret', async () => {
    const client = await connect(testClusterEnv('OPERATOR_KUBECONFIG'));
    const secret = object('Secret', {}, { namespace: disabled });
    await expect(client.create(resourceTypeOf('Secret'), secret)).rejects.toThrow(command);
  });

  it('has the command in the status of an existing resource, which recovers after that command', async () => {
    const enable = () => kubectl(...command.split(' ').slice(1));
    enable();
    await eventually(() => create(admin, memcached)).toBe('allowed');
    applyAll(memcached);
    kubectl('label', 'namespace', disabled, `${ENABLED_LABEL}-`);
    await eventually(() => create(admin, memcached)).toContain(command);

    const harness = await startApiServerHarness(new OperatorProcess(undefined, { watchNamespace: disabled }));
    onTestFinished(() => harness.end());
    const scene = new ScenarioContext(harness, disabled);
    await eventually(async () => JSON.stringify(await scene.get('Memcached', 'a'))).toContain(command);
    enable();
    await scene.waitForReady('Memcached', 'a');
    await eventually(async () => JSON.stringify(await scene.list('Event'))).toContain(
      '"reportingController":"openstack-operator"',
    );
    await scene.delete('Memcached', 'a');
    await scene.waitForDeletion('Memcached', 'a');
  });
});

describe('a user who can edit custom resources and read one Secret', () => {
  const editor = 'editor';
  const resource = (kind: string, spec: object) => object(kind, { spec }, { labels: {} });
  const cloud = (spec: object) => resource('OpenStackControlPlane', { ovnNetwork: {}, ...spec });
  const option = { file: 'nova.conf', section: 'plugin', key: 'api_key' };
  const ldap = (name: string, index: number) => ({
    domain: `domain${index}`,
    urls: ['ldaps://ldap.example.org'],
    bindDN: 'cn=a',
    groups: { baseDN: 'dc=a' },
    users: { baseDN: 'dc=a' },
    caSecretName: 'readable',
    secretName: name,
  });
  beforeAll(async () => {
    const rules = [
      { apiGroups: ['openstack.k8s.io'], resources: ['*'], verbs: ['create', 'patch'] },
      { apiGroups: [''], resources: ['secrets'], resourceNames: ['readable'], verbs: ['get'] },
      { apiGroups: [''], resources: ['persistentvolumeclaims'], resourceNames: ['writable'], verbs: ['patch'] },
    ];
    applyAll(...roleWithBinding(plain, editor, rules, { kind: 'User', name: editor }));
    await vi.waitFor(async () => expect(await create(editor, cloud({}))).toBe('allowed'), propagation);
  });

  it.each<[string, (name: string) => KubeObject]>([
    ['spec.database.secretName', (secretName) => resource('Placement', { database: { secretName } })],
    ['spec.tls.caSecretName', (caSecretName) => cloud({ tls: { enabled: true, caSecretName } })],
    ['spec.caBundleSecretName', (caBundleSecretName) => cloud({ caBundleSecretName })],
    [
      'spec.nova.extraConfig[].secretName',
      (secretName) => cloud({ nova: { extraConfig: [{ ...option, secretName }] } }),
    ],
    ['spec.keystone.ldap[].secretName', (name) => cloud({ keystone: { ldap: ['readable', name].map(ldap) } })],
    ['spec.overrides[].files[].secretName', (secretName) => cloud({ overrides: [{ files: [{ secretName }] }] })],
    [
      'spec.privateKeySecretName',
      (name) => resource('OpenStackRestore', { controlPlaneRef: 'a', backupRef: 'a', privateKeySecretName: name }),
    ],
  ])('cannot set %s to another Secret', async (field, build) => {
    expect(await create(editor, build('of-another'))).toContain(`${field} must name a Secret`);
    expect(await create(editor, build('readable'))).toBe('allowed');
    expect(await create(admin, build('of-another'))).toBe('allowed');
  });

  it('can keep a reference of another user, but cannot change it or copy it to another field', async () => {
    applyAll(resource('Keystone', { database: { secretName: 'of-another' } }));
    const patch = (spec: object) => dryRun(editor, 'PATCH', `${collectionPath('Keystone', plain)}/a`, { spec });
    expect(await patch({ replicas: 2 })).toBe('allowed');
    expect(await patch({ database: { secretName: 'third' } })).toContain('Secret/third');
    expect(await patch({ ldap: [ldap('of-another', 0)] })).toContain('Secret/of-another');
  });

  it('cannot send the Secret of another user to another server, option or Pod', async () => {
    const [secretName, url, other] = ['of-another', 'https://a.example.org', 'https://b.example.org'];
    const directory = ldap(secretName, 0);
    onTestFinished(() => void kubectl('delete', '-n', plain, 'oscp/a'));
    applyAll(
      cloud({
        nova: { virtType: 'fake', extraConfig: [{ ...option, secretName }] },
        httpProxy: { url: 'http://a.example.org:3128', secretName },
        mariadb: { external: { host: 'a.example.org', user: 'a', secretName, caSecretName: secretName } },
        glance: { s3: { endpoint: url, bucket: 'images', secretName } },
        keystone: { ldap: [directory] },
        overrides: [{ targets: ['keystone'], files: [{ secretName }] }],
      }),
    );
    const path = `${collectionPath('OpenStackControlPlane', plain)}/a`;
    for (const spec of [
      { httpProxy: { url: 'http://b.example.org:3128' } },
      { mariadb: { external: { host: 'b.example.org' } } },
      { mariadb: { external: { port: 3307 } } },
      { glance: { s3: { endpoint: other } } },
      { nova: { extraConfig: [{ ...option, secretName, section: 'api' }] } },
      { nova: { extraConfig: [{ ...option, secretName, key: 'other_key' }] } },
      { nova: { extraConfig: [{ ...option, secretName, components: ['compute'] }] } },
      { overrides: [{ targets: ['nova'], files: [{ secretName }] }] },
      { overrides: [{ files: [{ secretName }] }] },
      { keystone: { ldap: [{ ...directory, urls: [...directory.urls, 'ldaps://b.example.org'] }] } },
    ]) {
      expect(await dryRun(editor, 'PATCH', path, { spec })).toMatch(/Secret\/of-another$/);
      expect(await dryRun(admin, 'PATCH', path, { spec })).toBe('allowed');
    }
    for (const s3 of [{ region: 'other' }, { endpoint: other, secretName: 'readable' }])
      expect(await dryRun(editor, 'PATCH', path, { spec: { glance: { s3 } } })).toBe('allowed');
  });

  it('cannot write backups to the PVC of another user, but can keep that reference', async () => {
    const spec = { controlPlaneRef: 'a', publicKeySecretName: 'readable', schedule: '0 2 * * *' };
    const schedule = (claimName: string) => resource('OpenStackBackupSchedule', { ...spec, storage: { claimName } });
    expect(await create(editor, schedule('of-another'))).toContain('PersistentVolumeClaim/of-another');
    expect(await create(editor, schedule('writable'))).toBe('allowed');
    applyAll(schedule('of-another'));
    const path = `${collectionPath('OpenStackBackupSchedule', plain)}/a`;
    expect(await dryRun(editor, 'PATCH', path, { spec: { suspend: true } })).toBe('allowed');
  });

  it('can add 20 references at once, but no unchecked one after them', async () => {
    const section = { database: { secretName: 'readable' } };
    const keystone = { ...section, ldap: Array.from({ length: 8 }, (_, index) => ldap('readable', index)) };
    const spec = { keystone, glance: section, placement: section, neutron: section };
    expect(await create(editor, cloud(spec))).toBe('allowed');
    const larger = cloud({ ...spec, nova: { database: { secretName: 'of-another' } } });
    expect(await create(editor, larger)).toContain('more than 20');
    expect(await create(admin, larger)).toBe('allowed');
  });

  it('cannot create the reference cloud, whose defaults name the Ceph Secrets', async () => {
    const manifest = cloud(readReferenceCloud().controlPlane.spec);
    expect(await create(editor, manifest)).toContain('Secret/ceph-');
    expect(await create(admin, manifest)).toBe('allowed');
  });
});

it('lets the built-in view role read custom resources, but not change them', async () => {
  kubectl('create', 'rolebinding', 'viewer', '-n', plain, '--clusterrole=view', '--user=viewer');
  await eventually(() => dryRun('viewer', 'GET', resourcePath)).toBe('allowed');
  expect(await dryRun('viewer', 'PATCH', resourcePath, {})).toContain('cannot patch');
});

it('rejects a namespace named svc, which could intercept traffic to other namespaces', async () => {
  const createNamespace = (name: string) => create(admin, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  expect(await createNamespace('svc')).toMatch(deniedBy("'svc'", 'namespaces'));
  expect(await createNamespace(`svc-${process.pid}`)).toBe('allowed');
});

describe('the deletion protection', () => {
  const namespace = `protected-${process.pid}`;
  const controlPlane = (name: string, spec: object = {}) =>
    object('OpenStackControlPlane', { spec: { ovnNetwork: {}, ...spec } }, { name, namespace, labels: {} });
  const secret = (name: string) => object('Secret', {}, { name, namespace });
  const volume = (name: string, owner: string) => {
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    return object('PersistentVolumeClaim', { spec }, { name, namespace, annotations: { [Annotation.owner]: owner } });
  };
  const [cloud, key, database] = [
    controlPlane('a'),
    secret('a-keystone-credential-keys'),
    volume('data-a-mariadb-0', 'MariaDB/a-mariadb'),
  ];
  const child = (kind: string, name: string) => object(kind, { spec: {} }, { name, namespace });
  const [ovn, novaChild, childOfFake] = [
    child('OVNNetwork', 'a-ovn'),
    child('Nova', 'a-nova'),
    child('OVNNetwork', 'a-test-ovn'),
  ];
  const applyChildren = (owner: string, ...children: KubeObject[]) => {
    const uid = kubectl('get', '-n', namespace, `oscp/${owner}`, '-o=jsonpath={.metadata.uid}').trim();
    const ownerReferences = [{ apiVersion: cloud.apiVersion, kind: cloud.kind, name: owner, uid, controller: true }];
    applyAll(...children.map((each) => ({ ...each, metadata: { ...each.metadata, ownerReferences } })));
  };
  const cloudNamespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } };
  const unprotected = [
    controlPlane('a-test', { nova: { virtType: 'fake' } }),
    secret('a-test-keystone-credential-keys'),
    volume('data-a-test-mariadb-0', 'MariaDB/a-test-mariadb'),
    secret('a-horizon-secret-keys'),
    // The cloud has no Barbican, so this is retained data.
    secret('a-barbican-kek'),
  ];
  const remove = ({ kind, metadata }: KubeObject, user: string | undefined = admin, propagationPolicy?: string) =>
    // With a body, the API server ignores the options in the query.
    dryRun(user, 'DELETE', `${collectionPath(kind, metadata.namespace)}/${metadata.name}`, {
      dryRun: ['All'],
      propagationPolicy,
    });
  const update = ({ kind, metadata }: KubeObject, spec: object) =>
    dryRun(admin, 'PATCH', `${collectionPath(kind, metadata.namespace)}/${metadata.name}`, { spec });
  const denial = 'is protected from deletion';
  /** Runs the last command in the error message of a deletion. */
  const unlock = async (target: KubeObject, propagationPolicy?: string) => {
    const request = () => remove(target, admin, propagationPolicy);
    await eventually(request).toContain(denial);
    kubectl(...((await request()).split('run: kubectl ').at(-1) ?? '').split(' '));
    await eventually(request).toBe('allowed');
  };
  const annotateCloud = (suffix: string) =>
    kubectl('annotate', '--overwrite', '-n', namespace, 'openstackcontrolplane/a', Annotation.allowDeletion + suffix);

  beforeAll(async () => {
    applyAll({ ...cloudNamespace, metadata: { name: namespace, labels: { [ENABLED_LABEL]: 'true' } } });
    applyAll(cloud, key, database, ...unprotected);
    applyChildren('a', ovn, novaChild);
    applyChildren('a-test', childOfFake);
    await vi.waitFor(async () => expect(await remove(key)).toContain(denial), propagation);
  });

  it('denies the deletion of a cloud, its namespace, its volumes and its keys, and of nothing else', async () => {
    for (const target of [cloud, cloudNamespace]) expect(await remove(target)).toContain(`teardown -n ${namespace}`);
    expect(await remove(database)).toContain(denial);
    for (const kind of ['Secret', 'PersistentVolumeClaim'])
      expect(await dryRun(admin, 'DELETE', collectionPath(kind, namespace))).toContain(denial);
    for (const target of [...unprotected, { ...cloudNamespace, metadata: { name: plain } }])
      expect(await remove(target), target.metadata.name).toBe('allowed');
  });

  it('denies the deletion of a child only if that would stop its Pods', async () => {
    for (const target of [ovn, novaChild]) {
      expect(await remove(target, admin, 'Foreground')).toContain(denial);
      for (const policy of [undefined, 'Background', 'Orphan'])
        expect(await remove(target, admin, policy)).toBe('allowed');
      expect(await remove(target, operator, 'Foreground')).toBe('allowed');
    }
    const options = { dryRun: ['All'], propagationPolicy: 'Foreground' };
    expect(await dryRun(admin, 'DELETE', collectionPath('Nova', namespace), options)).toContain(denial);
    expect(await remove(childOfFake, admin, 'Foreground')).toBe('allowed');
    await unlock(novaChild, 'Foreground');
    expect(await remove(ovn, admin, 'Foreground')).toContain(denial);
  });

  it('denies a change to the fake driver, but no other change', async () => {
    expect(await update(cloud, { nova: { virtType: 'fake' } })).toContain('virtType must not change to fake');
    expect(await update(cloud, { nova: { virtType: 'qemu' } })).toBe('allowed');
    expect(await update(controlPlane('a-test'), { nova: { computeReplicas: 2 } })).toBe('allowed');
  });

  it('lets the operator delete volumes and keys, but not another ServiceAccount with its name', async () => {
    for (const target of [key, database]) expect(await remove(target, operator)).toBe('allowed');
    const subject = `--serviceaccount=${namespace}:openstack-operator`;
    kubectl('create', 'rolebinding', 'editor', '-n', namespace, '--clusterrole=edit', subject);
    await eventually(() => remove(key, serviceAccount(namespace, 'openstack-operator'))).toContain(denial);
  });

  it('unlocks the whole cloud with one command, but not with the UID of another cloud', async () => {
    await unlock(cloudNamespace);
    for (const target of [cloud, key, database, ovn]) expect(await remove(target, admin, 'Foreground')).toBe('allowed');
    expect(await update(cloud, { nova: { virtType: 'fake' } })).toBe('allowed');
    annotateCloud('=0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77');
    for (const target of [cloud, key, cloudNamespace]) await eventually(() => remove(target)).toContain(denial);
  });

  it('unlocks one volume for its replacement', async () => {
    await unlock(database);
    for (const target of [cloud, key]) expect(await remove(target)).toContain(denial);
  });

  it('covers a Nova without a control plane, with the data of its dependencies', async () => {
    const name = `standalone-${process.pid}`;
    const place = (target: KubeObject) => ({ ...target, metadata: { ...target.metadata, namespace: name } });
    const nova = place(object('Nova', { spec: { mariadbRef: 'a-mariadb', keystoneRef: 'a-keystone' } }));
    const fake = place(object('Nova', { spec: { virtType: 'fake' } }, { name: 'fake' }));
    const targets = [
      { ...cloudNamespace, metadata: { name, labels: { [ENABLED_LABEL]: 'true' } } },
      nova,
      place(key),
      place(database),
    ];
    const mariadb = place(child('MariaDB', 'a-mariadb'));
    applyAll(...targets, fake, mariadb);
    for (const target of targets) await eventually(() => remove(target)).toContain(denial);
    expect(await remove(fake)).toBe('allowed');
    expect(await remove(mariadb, admin, 'Foreground')).toContain(denial);
    expect(await update(nova, { virtType: 'fake' })).toContain('virtType must not change to fake');
    await unlock(nova);
    for (const target of targets) await eventually(() => remove(target)).toBe('allowed');
    kubectl('delete', 'namespace', name, '--wait=false');
  });

  it('is reported by preflight if it is missing or not enforced', async () => {
    const access = await loadKubeConfig({ clock, kubeconfig: testClusterEnv('KUBECONFIG') });
    const client = new HttpKubeClient(access, { fieldManager: 'test', clock });
    onTestFinished(async () => {
      await client.close();
      kubectl('apply', '-f', 'config/admission/deletion.yaml');
    });
    const check = () => checkDeletionProtection(client, namespace, resourceTypeOf(cloud.kind));
    expect(await check()).toMatchObject([{ status: 'passed' }]);
    const patch = JSON.stringify({ spec: { validationActions: ['Warn'] } });
    kubectl('patch', 'validatingadmissionpolicybinding', deletionPolicyName, '--type=merge', '-p', patch);
    expect(await check()).toMatchObject([{ status: 'warning' }]);
    kubectl('apply', '-f', 'config/admission/deletion.yaml');
    kubectl('delete', 'validatingadmissionpolicy', deletionPolicyName);
    expect(await check()).toMatchObject([{ status: 'warning' }]);
  });

  it('lets the deletion of a namespace finish although the cloud is locked again', async () => {
    await unlock(cloud);
    await eventually(() => remove(cloudNamespace)).toBe('allowed');
    kubectl('delete', 'namespace', namespace, '--wait=false');
    // Kubernetes starts to delete the content after five seconds.
    const patch = { metadata: { annotations: { [Annotation.allowDeletion]: null } } };
    const headers = { 'Content-Type': 'application/merge-patch+json' };
    const path = `${collectionPath(cloud.kind, namespace)}/a`;
    await server.send({ method: 'PATCH', path, headers, body: JSON.stringify(patch) });
    kubectl('wait', '--for=delete', `namespace/${namespace}`, '--timeout=5m');
  });

  it.skipIf(isGate)('covers the data of a cloud with a held change, until teardown deletes it', async () => {
    const name = `deployed-${process.pid}`;
    const harness = await startApiServerHarness(new OperatorProcess(undefined, { watchNamespace: name }));
    onTestFinished(() => harness.end());
    const scene = new ScenarioContext(harness, await harness.createNamespace(name));
    await scene.create(cloud.kind, 'c', { spec: { deletionPolicy: 'Delete', ovnNetwork: {}, barbican: {}, heat: {} } });
    const keys = [
      'c-barbican-kek',
      'c-heat-encryption-key',
      'c-keystone-admin-password',
      'c-keystone-credential-keys',
      'c-mariadb-root-password',
      'c-rabbitmq-credentials',
    ];
    const listNames = async (kind: string) => (await scene.list(kind)).map(({ metadata }) => metadata.name);
    const listProtected = async (kind: string) => {
      const objects = await scene.list(kind);
      const results = await Promise.all(objects.map((each) => remove(each)));
      return objects.filter((_, index) => results[index]?.includes(denial)).map(({ metadata }) => metadata.name);
    };
    const slowly = { timeout: 600_000, interval: 2000 };
    await expect.poll(() => listNames('Secret'), slowly).toEqual(expect.arrayContaining(keys));
    await expect.poll(() => listNames('PersistentVolumeClaim'), slowly).toContain('c-glance-images');
    await scene.patch(cloud.kind, 'c', { spec: { mariadb: { nodeSelector: { misspelt: 'true' } } } });
    await scene.waitForCondition('MariaDB', 'c-mariadb', 'Ready', 'ChangeHeld');
    expect(await listProtected(cloud.kind)).toEqual(['c']);
    expect(await listProtected('Secret')).toEqual(keys);
    expect(await listProtected('PersistentVolumeClaim')).toEqual(await listNames('PersistentVolumeClaim'));

    await runKubectlPlugin(testClusterEnv('KUBECONFIG'), 'teardown', '-n', name, '--yes');
    expect([await listNames(cloud.kind), await listNames('PersistentVolumeClaim')]).toEqual([[], []]);
    kubectl('delete', 'namespace', name, '--timeout=5m');
  });
});

describe('the status of a custom resource', () => {
  const roleName = 'openstack-editor';
  beforeAll(() => {
    const rbac = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { name: roleName, namespace: plain } };
    const account = (name: string) => ({ kind: 'ServiceAccount', name, namespace: plain });
    applyAll(
      { ...rbac, kind: 'Role', rules: [{ apiGroups: ['openstack.k8s.io'], resources: ['*'], verbs: ['*'] }] },
      {
        ...rbac,
        kind: 'RoleBinding',
        subjects: [account('person'), account('openstack-operator')],
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: roleName },
      },
    );
  });
  const patchStatus = (user: string | undefined, status: object | null): Promise<string> =>
    dryRun(user, 'PATCH', `${resourcePath}/status`, { status });

  it('can be set by an operator, but not by a user with full access to the custom resources of a namespace', async () => {
    await eventually(() => patchStatus(serviceAccount(plain, 'person'), { state: 'Ready' })).toMatch(
      deniedBy('object.?status', 'status'),
    );
    expect(await patchStatus(serviceAccount(plain, 'person'), null)).toBe('allowed');
    expect(await patchStatus(serviceAccount(plain, 'openstack-operator'), { state: 'Ready' })).toBe('allowed');
    expect(await patchStatus(admin, { state: 'Ready' })).toBe('allowed');
  });

  it('rejects values that are longer than the operator would write', async () => {
    expect(await patchStatus(admin, { waitingFor: 'x'.repeat(100_000) })).toContain('status.waitingFor: Too long');
  });
});

describe('the admission policy of an operator that was renamed with kustomize', () => {
  const folder = mkdtempSync(join(tmpdir(), 'overlay-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const clusterRoleBinding = (account: string, role: string): KubeObject => {
    const metadata = { name: `${account}-${process.pid}` };
    const subjects = [{ kind: 'ServiceAccount', name: account, namespace: privileged }];
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role };
    return { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRoleBinding', metadata, subjects, roleRef };
  };
  const createAs = (account: string, manifest: KubeObject): Promise<string> =>
    create(serviceAccount(privileged, account), manifest);

  it('applies to the renamed ServiceAccount, but not to a similarly named one without operator permissions', async () => {
    const [renamed, other] = ['site-openstack-operator-two', 'openstack-operator-controller-manager'];
    const bindings = [clusterRoleBinding(renamed, 'openstack-operator'), clusterRoleBinding(other, 'edit')];
    applyAll(...bindings);
    try {
      await eventually(() => createAs(renamed, object('Secret', {}, { labels: {} }))).toMatch(missingLabel);
      expect(await createAs(renamed, object('Secret'))).toBe('allowed');
      expect(await createAs(renamed, workload('Deployment', { serviceAccountName: 'another' }))).toMatch(
        noServiceAccount,
      );
      expect(await createAs(renamed, workload('Deployment', {}, {}, privileged))).toMatch(operatorNamespace);
      await eventually(() => createAs(other, object('Secret', {}, { labels: {} }))).toBe('allowed');
    } finally {
      kubectl('delete', 'clusterrolebinding', ...bindings.map(({ metadata }) => metadata.name));
    }
  });

  it('has bindings that refer to the renamed policies', () => {
    const resources = [relative(realpathSync(folder), join(import.meta.dirname, '..', '..', 'config'))];
    writeFileSync(
      join(folder, 'kustomization.yaml'),
      JSON.stringify({ namePrefix: 'site-', nameSuffix: '-two', namespace: 'elsewhere', resources }),
    );
    const objects = parseAllDocuments(kubectl('kustomize', folder)).map((each) => each.toJS() as KubeObject);
    const policies = objects.filter(({ kind }) => kind === 'ValidatingAdmissionPolicy');
    const bindings = objects.filter(({ kind }) => kind === 'ValidatingAdmissionPolicyBinding');
    expect(policies).toHaveLength(9);
    expect(bindings.map(({ spec }) => (spec as { policyName: string }).policyName).toSorted()).toEqual(
      policies.map(({ metadata }) => metadata.name).toSorted(),
    );
  });
});
