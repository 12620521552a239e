import { describe, expect, it } from 'vitest';
import { launchCommand } from '../../resources/pods/launch.ts';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import type { SecretTemplate } from '../../engine/secret-template.ts';
import { renderKollaConfigJsonFiles, kollaPodSpec, type KollaPodOptions, type KollaContainer } from './kolla-pod.ts';

const compute: KollaContainer = {
  name: 'compute',
  image: 'compute:1',
  command: ['compute', '--config-file', '/etc/x.conf'],
  files: [{ key: 'x.conf', dest: '/etc/x.conf', owner: 'nova' }],
  directoryOwners: { '/var/lib/x': 'nova:nova' },
  env: { OS_DEFAULT__HOST: { fieldPath: 'spec.nodeName' } },
  privileged: true,
  mounts: [{ path: '/lib/modules', readOnly: true }, { path: '/run/netns', shared: true }, { path: '/run/x' }],
};
const server: KollaContainer = {
  name: 'server',
  image: 'server:1',
  command: ['server'],
  mounts: [{ path: '/run/x' }, { path: '/run/y', empty: true }],
};
const nodeSelector = { 'openstack.k8s.io/compute': 'ns.a' };
const pod = (overrides: Partial<KollaPodOptions> = {}) =>
  kollaPodSpec(createRenderContext(), { containers: [compute, server], nodeSelector, ...overrides });
const configOf = (container: KollaContainer) =>
  JSON.parse((renderKollaConfigJsonFiles([container])[`${container.name}.json`] as SecretTemplate).join('')) as Record<
    string,
    unknown
  >;

describe('config.json', () => {
  it('contains only keys that Kolla supports', () => {
    expect(configOf(compute)).toEqual({
      command: 'compute --config-file /etc/x.conf',
      config_files: [
        { source: '/var/lib/kolla/config_files/x.conf', dest: '/etc/x.conf', owner: 'nova', perm: '0600' },
      ],
      permissions: [{ path: '/var/lib/x', owner: 'nova:nova' }],
    });
    expect(configOf(server)).toEqual({ command: 'server', config_files: [], permissions: [] });
  });

  it.each(['a b', '"a"', '$HOME', 'a;b', 'a|b', '*', 'a?', '[a]', '~', ''])(
    'rejects the command argument %j, because Kolla ignores quotes and expands patterns',
    (argument) => {
      expect(() => renderKollaConfigJsonFiles([{ ...server, command: ['server', argument] }])).toThrow('kolla_start');
    },
  );
});

describe('a Pod in Kolla mode', () => {
  it('uses the host network and cluster DNS, and has no API token', () => {
    expect(pod()).toMatchObject({
      hostNetwork: true,
      dnsPolicy: 'ClusterFirstWithHostNet',
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      nodeSelector,
    });
    expect(pod()).not.toHaveProperty('hostPID');
    expect(pod({ hostNamespaces: 'all' })).toMatchObject({ hostPID: true, hostIPC: true });
  });

  it('has an SELinux type that can use host directories', () => {
    expect(pod().securityContext?.seLinuxOptions).toEqual({ type: 'spc_t' });
  });

  it('is privileged only where a container requires it, and has a writable root filesystem', () => {
    const [first, second] = pod().containers;
    expect(first?.securityContext).toEqual({ privileged: true });
    expect(second).not.toHaveProperty('securityContext');
  });

  it('starts through kolla_start, which copies the configuration on every start', () => {
    const [first] = pod().containers;
    expect(first).not.toHaveProperty('command');
    expect(first?.args).toEqual(launchCommand('direct', ['kolla_start']));
    expect(first?.env).toEqual([
      { name: 'KOLLA_CONFIG_STRATEGY', value: 'COPY_ALWAYS' },
      { name: 'OS_DEFAULT__HOST', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
    ]);
  });

  it('mounts only its own keys of the Secret in each container', () => {
    const secretVolume = (name: string) => pod().volumes?.find((volume) => volume.name === name)?.secret;
    expect(secretVolume('compute-config')).toEqual({
      secretName: 'a-node-config',
      defaultMode: 0o400,
      items: [
        { key: 'compute.json', path: 'config.json' },
        { key: 'x.conf', path: 'x.conf' },
      ],
    });
    expect(secretVolume('server-config')?.items).toEqual([{ key: 'server.json', path: 'config.json' }]);
    expect(pod().containers[1]?.volumeMounts?.[0]).toEqual({
      name: 'server-config',
      mountPath: '/var/lib/kolla/config_files',
      readOnly: true,
    });
  });

  it('declares each host directory once and mounts it at the same path', () => {
    const volumes = pod().volumes?.filter(({ secret }) => secret === undefined);
    expect(volumes).toEqual([
      { name: 'lib-modules', hostPath: { path: '/lib/modules', type: 'DirectoryOrCreate' } },
      { name: 'run-netns', hostPath: { path: '/run/netns', type: 'DirectoryOrCreate' } },
      { name: 'run-x', hostPath: { path: '/run/x', type: 'DirectoryOrCreate' } },
      { name: 'run-y', emptyDir: {} },
    ]);
    expect(pod().containers[0]?.volumeMounts?.slice(1)).toEqual([
      { name: 'lib-modules', mountPath: '/lib/modules', readOnly: true },
      { name: 'run-netns', mountPath: '/run/netns', mountPropagation: 'Bidirectional' },
      { name: 'run-x', mountPath: '/run/x' },
    ]);
  });

  it('runs init scripts as root without privilege escalation', () => {
    const initContainers = [
      { name: 'first', image: 'x:1', script: 'true', env: { A: 'b' }, mounts: [{ path: '/run/x' } as const] },
    ];
    expect(pod({ initContainers }).initContainers).toEqual([
      {
        name: 'first',
        image: 'x:1',
        command: launchCommand('interruptible', ['sh', '-ec', 'true']),
        env: [{ name: 'A', value: 'b' }],
        resources: { requests: { cpu: '20m', memory: '64Mi' } },
        securityContext: { runAsUser: 0, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true },
        terminationMessagePolicy: 'FallbackToLogsOnError',
        volumeMounts: [{ name: 'run-x', mountPath: '/run/x' }],
      },
    ]);
  });
});
