import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { apiVersionOf, type KubeObject } from '../../src/kube/object.ts';
import { realTarget } from '../sandbox-conformance/target.ts';
import { typeOf } from '../scenarios/bench.ts';
import { findRule, messagePattern, readPolicyRules } from '../support/cel-rules.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { place } from './operator.ts';

const [plain, privileged] = [`plain-${process.pid}`, `privileged-${process.pid}`] as const;
const ours = { 'app.kubernetes.io/managed-by': 'openstack-operator' };

/** Returns a pattern for the message of the validation in config/policy whose CEL expression contains `part`. */
const deniedBy = (part: string, file = 'account'): RegExp =>
  messagePattern(findRule(readPolicyRules(`config/policy/${file}.yaml`), part));

const missingLabel = deniedBy("labels['app.kubernetes.io/managed-by']");
const unownedObject = deniedBy('variables.isKey || variables.wasOurs');
const userResource = deniedBy('!variables.isResource');
const noAccount = deniedBy('serviceAccountName');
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
  const common = { name: 'a', namespace: plain, labels: ours };
  return { apiVersion: apiVersionOf(typeOf(kind)), kind, metadata: { ...common, ...metadata }, ...rest };
}

/** As the operator makes them: all that is refused is this with one thing changed. */
function workload(kind: string, pod: object = {}, container: object = {}, namespace: string = plain): KubeObject {
  const labels = { app: 'a' };
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const containers = [{ name: 'a', image: 'a', securityContext, ...container }];
  const template = { metadata: { labels }, spec: { automountServiceAccountToken: false, containers, ...pod } };
  return object(kind, { spec: { selector: { matchLabels: labels }, template } }, { namespace });
}

const root = { securityContext: { privileged: true } };
const onNodes = (of: string) => ({ hostNetwork: true, nodeSelector: { 'openstack.k8s.io/network': `${of}.ovn` } });

const server = realTarget(place('KUBECONFIG'));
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
  const type = typeOf(kind);
  const api = `/${type.group === '' ? 'api' : 'apis'}/${apiVersionOf(type)}`;
  return `${api}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${type.plural}`;
}

const create = (user: string | undefined, made: KubeObject): Promise<string> =>
  dryRun(user, 'POST', collectionPath(made.kind, made.metadata.namespace), made);

/** The API server applies new policies and RBAC rules asynchronously. */
const propagation = { timeout: 120_000 };
const eventually = (request: () => Promise<string>) => expect.poll(request, propagation);

const secret = `${collectionPath('Secret', plain)}/of-another`;
const resource = `${collectionPath('Memcached', plain)}/of-a-person`;

describe("the admission policy of the operator's account", () => {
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
    ['a part on nodes that are labelled for it', workload('DaemonSet', onNodes(privileged), root, privileged)],
  ])('lets it make %s', async (_, made) => {
    expect(await create(operator, made)).toBe('allowed');
  });

  const onlyNodeParts = deniedBy('variables.isNodePart');
  const kubernetes = deniedBy("startsWith('kube-')");
  const token = { type: 'kubernetes.io/service-account-token' };
  const ofDefault = { annotations: { 'kubernetes.io/service-account.name': 'default' } };
  const folder = { volumes: [{ name: 'a', hostPath: { path: '/a' } }] };
  it.each([
    ['a privileged container', workload('DaemonSet', {}, root), onlyNodeParts],
    ['the network of a node', workload('DaemonSet', onNodes(plain)), onlyNodeParts],
    ['a folder of a node', workload('Deployment', folder), onlyNodeParts],
    ['a part on nodes of another cloud', workload('DaemonSet', onNodes('another'), {}, privileged), onlyNodeParts],
    [
      'a part on nodes that is no DaemonSet',
      workload('Deployment', onNodes(privileged), {}, privileged),
      onlyNodeParts,
    ],
    ['an account for its Pods', workload('Deployment', { serviceAccountName: 'another' }), noAccount],
    ['a token in its Pods', workload('Deployment', { automountServiceAccountToken: true }), noAccount],
    ['a Secret with the token of an account', object('Secret', token, ofDefault), deniedBy("'Opaque'")],
    ['a workload in kube-system', workload('Deployment', {}, {}, 'kube-system'), kubernetes],
    ['a Secret in kube-system', object('Secret', {}, { namespace: 'kube-system' }), kubernetes],
    ['a workload in its own namespace', workload('Deployment', {}, {}, 'openstack-operator'), operatorNamespace],
    ['what has not its label', object('Secret', {}, { labels: {} }), missingLabel],
    [
      'a Service that leads outside',
      object('Service', { spec: { type: 'ExternalName', externalName: 'a.b' } }),
      deniedBy("'ExternalName'"),
    ],
    ['a resource that is of no control plane', object('Memcached', { spec: {} }), userResource],
  ])('refuses %s', async (_, made, why) => {
    expect(await create(operator, made)).toMatch(why);
    expect(await create(admin, made)).toBe('allowed');
  });

  const owner = { apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OpenStackControlPlane', name: 'none', uid: 'none' };

  it('refuses to change or delete what the operator has not made, until a person has marked it', async () => {
    const content = { data: { key: 'eQ==' } };
    expect(await dryRun(operator, 'PATCH', secret, content)).toMatch(unownedObject);
    expect(await dryRun(operator, 'DELETE', secret)).toMatch(unownedObject);
    kubectl('annotate', 'secret', 'of-another', '-n', plain, 'openstack.k8s.io/allow-adoption-by=Keystone/keystone');
    expect(await dryRun(operator, 'PATCH', secret, content)).toBe('allowed');
    kubectl('annotate', 'secret', 'of-another', '-n', plain, 'openstack.k8s.io/allow-adoption-by-');
  });

  it.each([
    ['its label', { labels: ours }],
    ['a word that hands it over', { annotations: { 'openstack.k8s.io/allow-adoption-by': 'Keystone/keystone' } }],
    ['a proof', { annotations: { 'openstack.k8s.io/signature': 'x' } }],
    ['an owner', { ownerReferences: [{ ...owner, controller: true }] }],
    ['an owner that is not there, so that it is deleted', { ownerReferences: [owner] }],
  ])('lets it make nothing its own by a first write, to do as it likes by a second: %s', async (_, metadata) => {
    expect(await dryRun(operator, 'PATCH', secret, { metadata })).toMatch(unownedObject);
    expect(await dryRun(operator, 'PATCH', resource, { metadata })).toMatch(userResource);
    expect(await dryRun(operator, 'PATCH', resource, { metadata, spec: { replicas: 0 } })).toMatch(userResource);
  });

  it('lets it hold and mark a resource of a person, whose spec it leaves alone', async () => {
    const metadata = { annotations: { a: 'b' }, finalizers: ['openstack.k8s.io/cleanup'] };
    expect(await dryRun(operator, 'PATCH', resource, { metadata })).toBe('allowed');
    expect(await dryRun(operator, 'PATCH', resource, { spec: { replicas: 0 } })).toMatch(userResource);
    expect(await dryRun(operator, 'DELETE', resource)).toMatch(userResource);
  });
});

it('nobody makes a namespace that is sent what is meant for others', async () => {
  const called = (name: string) => create(admin, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  expect(await called('svc')).toMatch(deniedBy("'svc'", 'namespaces'));
  expect(await called(`svc-${process.pid}`)).toBe('allowed');
});

describe('the status of a resource', () => {
  const may = 'writes-all-of-ours';
  beforeAll(() => {
    const rbac = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { name: may, namespace: plain } };
    const account = (name: string) => ({ kind: 'ServiceAccount', name, namespace: plain });
    applyAll(
      { ...rbac, kind: 'Role', rules: [{ apiGroups: ['openstack.k8s.io'], resources: ['*'], verbs: ['*'] }] },
      {
        ...rbac,
        kind: 'RoleBinding',
        subjects: [account('person'), account('openstack-operator')],
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: may },
      },
    );
  });
  const patchStatus = (user: string | undefined, status: object | null): Promise<string> =>
    dryRun(user, 'PATCH', `${resource}/status`, { status });

  it('is written by an operator, and by nobody who merely has all rights on resources of a namespace', async () => {
    await eventually(() => patchStatus(serviceAccount(plain, 'person'), { state: 'Ready' })).toMatch(
      deniedBy('object.?status', 'status'),
    );
    expect(await patchStatus(serviceAccount(plain, 'person'), null)).toBe('allowed');
    expect(await patchStatus(serviceAccount(plain, 'openstack-operator'), { state: 'Ready' })).toBe('allowed');
    expect(await patchStatus(admin, { state: 'Ready' })).toBe('allowed');
  });

  it('is never longer than an operator would write it', async () => {
    expect(await patchStatus(admin, { waitingFor: 'x'.repeat(100_000) })).toContain('status.waitingFor: Too long');
  });
});

describe('the admission policy of an operator that kustomize gave another name', () => {
  const folder = mkdtempSync(join(tmpdir(), 'overlay-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const bound = (account: string, role: string): KubeObject => {
    const metadata = { name: `${account}-${process.pid}` };
    const subjects = [{ kind: 'ServiceAccount', name: account, namespace: privileged }];
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role };
    return { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRoleBinding', metadata, subjects, roleRef };
  };
  const as = (account: string, made: KubeObject): Promise<string> => create(serviceAccount(privileged, account), made);

  it('binds its account, and no other that is called so and makes no clouds', async () => {
    const [renamed, other] = ['site-openstack-operator-two', 'openstack-operator-controller-manager'];
    const bindings = [bound(renamed, 'openstack-operator'), bound(other, 'edit')];
    applyAll(...bindings);
    try {
      await eventually(() => as(renamed, object('Secret', {}, { labels: {} }))).toMatch(missingLabel);
      expect(await as(renamed, object('Secret'))).toBe('allowed');
      expect(await as(renamed, workload('Deployment', { serviceAccountName: 'another' }))).toMatch(noAccount);
      expect(await as(renamed, workload('Deployment', {}, {}, privileged))).toMatch(operatorNamespace);
      await eventually(() => as(other, object('Secret', {}, { labels: {} }))).toBe('allowed');
    } finally {
      kubectl('delete', 'clusterrolebinding', ...bindings.map(({ metadata }) => metadata.name));
    }
  });

  it('is in force: what binds it has the new name, too', () => {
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
