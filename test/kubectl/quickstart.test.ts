/** Runs the quickstart against a real API server with simulated nodes. Each test continues from the previous one. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { openUiSession } from '../support/ui-session.ts';
import { startCommand } from './command.ts';

const crdFile = 'charts/openstack-operator/charts/crds/definitions/memcacheds.yaml';

let cluster: BareCluster;
let initialObjects: string;

const kubectl = (args: string): string => cluster.runKubectl(...args.split(' '));
const listObjects = (): string => kubectl('get namespaces,crds,clusterroles,clusterrolebindings -o name');
const readLeader = (): string =>
  kubectl('get lease openstack-operator -n openstack-operator -o jsonpath={.spec.holderIdentity}');

const start = (line: string) => startCommand(line, cluster);
const deploy = (flags = '--yes') => start(`npm run quickstart -- ${flags}`);
const remove = (flags = '--yes') => start(`npm run quickstart:remove -- ${flags}`);
const failure = (text: string) => ({ code: 1, output: expect.stringContaining(text) });

async function expectRefusal(run: () => ReturnType<typeof start>, text: string): Promise<void> {
  const before = listObjects();
  expect(await run().result).toEqual(failure(text));
  expect(listObjects()).toBe(before);
}

beforeAll(() => {
  cluster = startBareCluster('test-quickstart', { nodes: 1 });
  kubectl('create namespace openstack');
  initialObjects = listObjects();
});
afterAll(() => cluster?.stop());

it('changes nothing without a confirmation', () => expectRefusal(() => deploy('-n trial'), '--yes'));

it('refuses an existing namespace', () => expectRefusal(deploy, 'Namespace/openstack\n'));

it('neither adopts nor removes an existing CRD', async () => {
  kubectl(`create -f ${crdFile}`);
  await expectRefusal(() => deploy('--yes -n trial'), 'CRDs (1)');
  expect(await remove().result).toMatchObject({ code: 0 });
  kubectl(`delete -f ${crdFile}`);
});

it('installs no CRDs if a preflight check fails', async () => {
  kubectl('taint nodes --all test:NoSchedule');
  expect(await deploy('--yes -n trial').result).toEqual(failure('✕ Capacity'));
  expect(listObjects()).not.toContain('openstack.k8s.io');
  kubectl('taint nodes --all test-');
});

it('stops the operator on Ctrl+C during the deployment', async () => {
  const run = deploy();
  await run.waitFor(/MariaDB\/cloud/);
  expect(await run.pressCtrlC()).toEqual(failure('quickstart:remove'));
  expect(readLeader()).toBe('');
});

it('explains a stalled resource without waiting for the timeout', async () => {
  const patch = 'patch oscp/cloud -n trial --type=merge -p';
  kubectl(`${patch} {"spec":{"memcached":{"image":"example.org/memcached:1"}}}`);
  const run = deploy();
  await run.waitFor(/has stalled[^]*--allowed-images[^]*remove the cause/);
  await run.pressCtrlC();
  kubectl(`${patch} {"spec":{"memcached":null}}`);
});

it('continues to a Ready cloud, restarts the operator and serves the web UI', async () => {
  kubectl('create -n openstack -f samples/memcached.yaml');
  const run = deploy();
  const uiCommand = await run.waitFor(/kubectl openstack ui .*/);
  const operatorPid = Number(readLeader().split('_').at(-2));
  // New child processes must still use the confirmed context.
  kubectl('config unset current-context');
  process.kill(operatorPid);
  await run.waitFor(/is restarting/);
  await run.waitFor(/Running Job\/openstack-verify/);
  kubectl(`config use-context ${cluster.name}`);
  kubectl('wait -n trial oscp/cloud --for=condition=Ready --timeout=0');
  expect(kubectl('get memcacheds -n openstack -o jsonpath={..finalizers}')).toBe('');

  const link = await start(`${uiCommand} --yes --no-browser --port 0`).waitFor(/http:\S+/);
  const { request } = await openUiSession(link);
  expect((await request('/api/v1/resources')).body).toContain('cloud-keystone');
  for (const command of [deploy, remove]) await expectRefusal(command, readLeader());
});

it('fails if the verification fails, because simulated nodes run no OpenStack', async () => {
  expect(await deploy('--yes --once').result).toEqual(failure('The verification failed'));
  expect(readLeader()).toBe('');
  expect(await start('kubectl openstack status -n trial').result).toEqual(failure('npm run quickstart'));
});

it('keeps the CRDs while a custom resource of an older version exists', async () => {
  const setVersion = (version: string) =>
    kubectl(
      `patch oscp/cloud -n trial --subresource=status --type=merge -p {"status":{"machine":{"stateVersion":${version}}}}`,
    );
  setVersion('null');
  await expectRefusal(deploy, 'older operator version');
  setVersion('1');
});

it('refuses both commands if the operator is installed, even without replicas', async () => {
  kubectl('create deployment operator -n openstack --image=operator --replicas=0');
  kubectl('label deployment operator -n openstack app.kubernetes.io/name=openstack-operator');
  for (const command of [deploy, remove]) await expectRefusal(command, 'installed in the namespace openstack');
  kubectl('delete deployment operator -n openstack');
});

it('does not remove a cloud that has become permanent while no operator is installed', async () => {
  kubectl(`apply --server-side --force-conflicts --field-manager=helm -f ${crdFile}`);
  await expectRefusal(remove, 'installed with helm');
  kubectl(`patch -f ${crdFile} --type=merge -p {"metadata":{"managedFields":[{}]}}`);
  const nova = 'sed /virtType/d samples/nova.yaml | kubectl create -n trial -f -';
  expect(await start(nova).result).toMatchObject({ code: 0 });
  await expectRefusal(remove, 'Nova/nova uses real compute nodes');
  kubectl('delete -n trial nova/nova');
});

it('removes nothing without a confirmation', () => expectRefusal(() => remove(''), '--yes'));

it('keeps the finalizers of other controllers, and refuses to deploy during the removal', async () => {
  const patch = 'patch oscp/cloud -n trial --type=json -p';
  kubectl(`${patch} [{"op":"add","path":"/metadata/finalizers/-","value":"example.org/hold"}]`);
  expect(await remove('--yes --timeout 10s').result).toEqual(failure('describe Namespace/trial'));
  expect(kubectl('get oscp/cloud -n trial -o jsonpath={.metadata.finalizers}')).toBe('["example.org/hold"]');
  await expectRefusal(deploy, 'partly deleted');
  kubectl(`${patch} [{"op":"remove","path":"/metadata/finalizers"}]`);
});

it('removes the cloud, but keeps the CRDs while another namespace uses them', async () => {
  expect(await remove().result).toEqual(failure('Memcached/openstack/memcached'));
  expect(listObjects()).not.toContain('namespace/trial');
  kubectl('delete -n openstack -f samples/memcached.yaml');
});

it('leaves the objects that the cluster had before', async () => {
  expect(await remove().result).toMatchObject({ code: 0 });
  expect(listObjects()).toBe(initialObjects);
});
