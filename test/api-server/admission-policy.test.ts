import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { apiVersionOf, type KubeObject } from '../../src/kube/object.ts';
import { connectToRealApiServer } from '../sandbox-conformance/real-target.ts';
import { resourceTypeOf } from '../scenarios/harness.ts';
import { findCelRule, celMessagePattern, readPolicyRules } from '../support/cel-rules.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { testClusterEnv } from './operator.ts';

const [plain, privileged] = [`plain-${process.pid}`, `privileged-${process.pid}`] as const;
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
const operatorNamespace = deniedBy('request.userInfo.username');

beforeAll(() => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  applyAll(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: plain } },
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: privileged, labels } },
    object('Secret', { data: { key: 'eA==' } }, { name: 'of-another', labels: {} }),
    object('Memcached', { spec: {} }, { name: 'of-a-person', labels: {} }),
  );
});
afterAll(() => void kubectl('delete', 'namespace', plain, privileged, '--wait=false'));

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

  it.each([
    ['a Deployment', workload('Deployment')],
    ['a Secret', object('Secret', { type: 'Opaque' })],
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
    ['a ServiceAccount token Secret', object('Secret', tokenSecret, defaultAccountMetadata), deniedBy("'Opaque'")],
    ['a workload in kube-system', workload('Deployment', {}, {}, 'kube-system'), systemNamespace],
    ['a Secret in kube-system', object('Secret', {}, { namespace: 'kube-system' }), systemNamespace],
    ['a workload in its own namespace', workload('Deployment', {}, {}, 'openstack-operator'), operatorNamespace],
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

it('rejects a namespace named svc, which could intercept traffic to other namespaces', async () => {
  const createNamespace = (name: string) => create(admin, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  expect(await createNamespace('svc')).toMatch(deniedBy("'svc'", 'namespaces'));
  expect(await createNamespace(`svc-${process.pid}`)).toBe('allowed');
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
    expect(policies).toHaveLength(5);
    expect(bindings.map(({ spec }) => (spec as { policyName: string }).policyName).toSorted()).toEqual(
      policies.map(({ metadata }) => metadata.name).toSorted(),
    );
  });
});
