/**
 * Runs the README's command for one server on real Pods. Each test continues from the previous one. With `KEEP_NODE=1`,
 * the server keeps running afterwards.
 */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { cpSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { quoteShellWord } from '../../src/kube/sanitize.ts';
import { boot, control, home, importNodeImage, outsideUrl, publishGuestImage, run, start } from './server.ts';

const command = /^npm ci && (npm run quickstart:server)$/m.exec(readFileSync('README.md', 'utf8'))![1]!;
const manifestFile = join(home, 'openstack-cloud/manifest.yaml');
const secretText = randomUUID();
const patience = { timeout: 1_200_000, interval: 5000 };
const tool = (name: string): string => execFileSync('cluster/tool.sh', [name], { encoding: 'utf8' }).trim();

let readWebLog: () => string;
let initialState: string;
/** What the quickstart printed. */
let usage: string;

const printed = (pattern: RegExp): string => pattern.exec(usage)![0].trim();
/** The test VM creates a new host key at each start. */
const sshOptions = '-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=error -o ConnectTimeout=10';
const ssh = (line: string, login = printed(/^ +ssh -i .*/m)): Promise<string> =>
  run(`${login} ${sshOptions} ${quoteShellWord(line)}`);

/** Everything that the quickstart may change, except for the interfaces of Pods and the chains of kube-proxy. */
const readState = (): Promise<string> =>
  run(`
    kubectl get namespaces,crds,clusterroles,clusterrolebindings,validatingadmissionpolicies,validatingadmissionpolicybindings -o name
    kubectl get nodes -o jsonpath='{..labels}'
    ip -brief address | grep -v ^veth | cut -c1-16,33-; ip route; ip netns | { grep -v ^cni- || true; } | cut -d' ' -f1
    iptables-save | grep -c OPENSTACK || true
    find /var/lib/nova /var/lib/libvirt /var/lib/openvswitch /run/libvirt /run/openvswitch -mindepth 1 2>/dev/null || true
    pgrep -l 'qemu|virt|ovs|haproxy' || true`);

beforeAll(async () => {
  await control('wipe');
  rmSync(home, { recursive: true, force: true });
  execFileSync('bash', ['-ec', 'npm run build && cluster/images/operator.sh dist --no-load'], { stdio: 'ignore' });
  readWebLog = await boot();
  await importNodeImage();
  await run(`kubectl patch pv vol-24 -p '{"spec":{"capacity":{"storage":"100Gi"}}}'`);
  initialState = await readState();
});
afterAll(() => (process.env['KEEP_NODE'] === '1' ? undefined : control('wipe')));

it('shows the changes to the server and writes the manifest, but deploys nothing without a confirmation', async () => {
  const { code, output } = await start(command).result;
  expect(code).toBe(1);
  expect(output).toMatch(/The cloud adds:[^]*\/var\/lib\/nova[^]*172\.30\.0\.0\/24[^]*--yes/);
  expect(await readState()).toBe(initialState);
  expect(readFileSync(manifestFile, 'utf8')).toContain('address: 10.88.0.1\n');
});

it('ends with a working ssh command', async () => {
  const { sourceURL, checksum } = publishGuestImage();
  const manifest = readFileSync(manifestFile, 'utf8')
    .replace(/sourceURL: .*/, `sourceURL: ${sourceURL}`)
    .replace(/checksum: .*/, `checksum: ${checksum}`)
    .replace('os_admin_user: cirros', 'os_admin_user: root');
  writeFileSync(manifestFile, manifest);
  usage = await run(`${command} -- --yes`);
  console.log(usage);
  expect(usage).not.toContain('has stalled');
  expect(await ssh('hostname')).toBe('first');
  expect(await run(printed(/^ +kubectl apply .*/m).replace('apply', 'diff'))).toBe('');
});

it('lets the member write to the volume, and reach a host and a name server outside the cloud', async () => {
  await ssh(`mke2fs /dev/vdb && mount -t ext4 /dev/vdb /disk && echo ${secretText} >/disk/file && umount /disk`);
  await ssh(`wget -q -O /dev/null ${outsideUrl}/?from-instance`);
  expect(readWebLog()).toMatch(/^198\.51\.100\.10 .*from-instance/m);
  expect(await ssh('nslookup -type=a kubernetes.default.svc.cluster.local')).toContain('10.96.0.1');
});

it('serves Horizon with a certificate that the saved CA verifies, and keeps the credentials out of Git', async () => {
  const page = await run(`curl -sSfL --cacert ~/openstack-cloud/private/ca.crt ${printed(/^ +https:.*/m)}`);
  expect(page).toContain('name="password"');
  expect(statSync(join(home, 'openstack-cloud/private/clouds.yaml')).mode & 0o777).toBe(0o600);
  expect(await run('cd ~/openstack-cloud; git init -q; git status --porcelain')).toBe('?? manifest.yaml');
});

it('lets OpenTofu create, keep and destroy a network, an instance and a volume', async () => {
  const directory = join(home, 'tofu');
  const plugins = 'plugins/registry.opentofu.org/terraform-provider-openstack/openstack/3.4.0/linux_amd64';
  cpSync(tool('terraform-provider-openstack'), join(directory, plugins, 'terraform-provider-openstack_v3.4.0'));
  cpSync('test/one-server/main.tf', join(directory, 'main.tf'));
  const program = tool('tofu');
  const tofu = (args: string): Promise<string> =>
    run(`${printed(/^ +export OS_.*/m)}; cd ~/tofu; TF_CLI_CONFIG_FILE=/dev/null ${program} ${args}`);
  await tofu('init -plugin-dir=plugins');
  expect(await tofu('apply -auto-approve -no-color')).toContain('9 added');
  const login = printed(/^ +ssh -i .*/m).replace(/@.*/, `@${await tofu('output -raw address')}`);
  await vi.waitFor(async () => expect(await ssh('blockdev --getsize64 /dev/vdb', login)).toBe(`${2 ** 31}`), patience);
  await tofu('plan -detailed-exitcode');
  expect(await tofu('destroy -auto-approve -no-color')).toContain('9 destroyed');
});

it('returns after a reboot without a command, with the file on the volume', async () => {
  await control('power-off');
  const started = Date.now();
  readWebLog = await boot();
  await vi.waitFor(() => ssh('true'), patience);
  console.log(`From power-on to SSH: ${Math.round((Date.now() - started) / 1000)} s`);
  expect(await ssh('mount -t ext4 /dev/vdb /disk && cat /disk/file')).toBe(secretText);
  await ssh(`wget -q -O /dev/null ${outsideUrl}/?after-reboot`);
  await run('kubectl openstack status -n openstack --watch');
  console.log(`From power-on to Ready: ${Math.round((Date.now() - started) / 1000)} s`);
});

it('keeps the instance and the operator when the command runs again', async () => {
  const readOperatorPod = () => run('kubectl get pods -n openstack-operator -o name');
  const pod = await readOperatorPod();
  expect(await run(`${command} -- --yes`)).toContain(printed(/^ +ssh -i .*/m));
  expect(await readOperatorPod()).toBe(pod);
  expect(await ssh('cat /disk/file')).toBe(secretText);
});

it('refuses the removal while the instance and the volume exist', async () => {
  expect(await start('npm run quickstart:remove -- --yes').result).toEqual({
    code: 1,
    output: expect.stringMatching(/Instances: first\n +Volumes: first\n.*--delete-instances-and-volumes/),
  });
  expect(await ssh('cat /disk/file')).toBe(secretText);
});

it('restores the server after the separate confirmation', async () => {
  await run('npm run quickstart:remove -- --yes --delete-instances-and-volumes');
  expect(await readState()).toBe(initialState);
});

it('lets Helm take over the operator', async () => {
  const quickstart = start(`${command} -- --yes`);
  await vi.waitFor(() => expect(quickstart.output()).toContain('Waiting for the cloud'), patience);
  process.kill(-quickstart.child.pid!, 'SIGINT');
  await quickstart.result;
  await run(`${tool('helm')} install openstack-operator charts/openstack-operator -n openstack-operator --wait \
    --take-ownership --force-conflicts --set replicas=1,clouds.allowPrivileged=true`);
  await run('kubectl rollout status -n openstack-operator deployment/openstack-operator');
  await vi.waitFor(async () => {
    expect(await run('pgrep -af "^node .*--allowed-images"')).toMatch(/^\d+ node \S+ \/app\/operator\.js [^\n]*$/);
  }, patience);
  for (const line of [command, 'npm run quickstart:remove'])
    expect(await start(`${line} -- --yes`).result).toEqual({ code: 1, output: expect.stringContaining('with helm') });
});
