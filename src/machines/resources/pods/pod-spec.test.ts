import { describe, expect, it } from 'vitest';
import { launchedCommand } from '../../../../test/support/launched-command.ts';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import { restrictedPodSpec, type ContainerOptions } from './pod-spec.ts';

const options: ContainerOptions = {
  name: 'api',
  image: 'keystone:1',
  user: 42425,
  command: ['uwsgi', '--ini', '/etc/a/uwsgi.ini'],
  env: { HOME: '/tmp', PASSWORD: { secret: 'a-password', key: 'password' } },
  ports: { api: 5000 },
  mounts: [
    { path: '/etc/a/a.conf', secret: 'a-config', file: 'a.conf' },
    { path: '/etc/a/uwsgi.ini', secret: 'a-config', file: 'uwsgi.ini' },
    { path: '/etc/a/keys', secret: 'a-keys' },
    { path: '/var/lib/a', volume: 'data', subPath: 'x' },
    { path: '/var/lib/b', claim: 'a-images' },
    { path: '/tmp', empty: true },
  ],
};
const pod = (overrides: Partial<ContainerOptions> = {}) =>
  restrictedPodSpec(createRenderContext(), { ...options, ...overrides });
const [container] = pod().containers;

describe('a restricted Pod', () => {
  it('sets an explicit command, because the entry point of the image exits without a config.json', () => {
    expect(container).toMatchObject({ image: 'keystone:1' });
    expect(launchedCommand(container)).toEqual(['uwsgi', '--ini', '/etc/a/uwsgi.ini']);
    expect(container).not.toHaveProperty('args');
  });

  it('shares an emptyDir between containers only if they mount it at the same path', () => {
    const other = (name: string, path: string) => ({ ...options, name, mounts: [{ path, empty: true as const }] });
    const { initContainers, containers, volumes } = pod({
      mounts: [{ path: '/tmp', empty: true }],
      initContainers: [other('prepare', '/tmp')],
      sidecars: [other('proxy', '/run')],
    });
    const [main, sidecar, init] = [...containers, ...initContainers!].map(({ volumeMounts }) => volumeMounts![0]!.name);
    expect(init).toBe(main);
    expect(volumes?.map(({ name }) => name)).toEqual([main, sidecar]);
    expect(containers[1]?.securityContext).toEqual(container?.securityContext);
  });

  it('gives a separate, valid volume name to each Secret and PVC', () => {
    const { containers, volumes = [] } = pod({
      mounts: [
        { path: '/storage', claim: 'backups' },
        { path: '/key', secret: 'backups' },
        { path: '/s3', secret: 's3.example.org' },
      ],
    });
    expect(containers[0]?.volumeMounts?.map(({ name }) => name)).toEqual(['backups', 'secret-1', 'secret-2']);
    expect(volumes).toMatchObject([
      { name: 'backups', persistentVolumeClaim: { claimName: 'backups' } },
      { name: 'secret-1', secret: { secretName: 'backups' } },
      { name: 'secret-2', secret: { secretName: 's3.example.org' } },
    ]);
  });

  it('runs as the service user, without privilege escalation or an API token', () => {
    expect(pod()).toMatchObject({
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      securityContext: {
        runAsNonRoot: true,
        runAsUser: 42425,
        runAsGroup: 42425,
        fsGroup: 42425,
        seccompProfile: { type: 'RuntimeDefault' },
      },
    });
    expect(container?.securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    });
  });

  it('references passwords in Secrets, so the Pod spec does not expose them', () => {
    expect(container?.env).toEqual([
      { name: 'HOME', value: '/tmp' },
      { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'a-password', key: 'password' } } },
    ]);
  });

  it('mounts single files with subPath, and whole Secrets as directories', () => {
    expect(container?.volumeMounts).toEqual([
      { name: 'a-config', mountPath: '/etc/a/a.conf', subPath: 'a.conf', readOnly: true },
      { name: 'a-config', mountPath: '/etc/a/uwsgi.ini', subPath: 'uwsgi.ini', readOnly: true },
      { name: 'a-keys', mountPath: '/etc/a/keys', readOnly: true },
      { name: 'data', mountPath: '/var/lib/a', subPath: 'x' },
      { name: 'a-images', mountPath: '/var/lib/b' },
      { name: 'empty-5', mountPath: '/tmp' },
    ]);
    expect(pod().volumes).toEqual([
      { name: 'a-config', secret: { secretName: 'a-config', defaultMode: 0o440 } },
      { name: 'a-keys', secret: { secretName: 'a-keys', defaultMode: 0o440 } },
      { name: 'a-images', persistentVolumeClaim: { claimName: 'a-images' } },
      { name: 'empty-5', emptyDir: { sizeLimit: '20Gi' } },
    ]);
  });

  it('applies the scheduling settings and resources from the spec', () => {
    const tolerations = [{ operator: 'Exists' }];
    const scheduled = pod({
      scheduling: { resources: { limits: { cpu: '1' } }, nodeSelector: { disk: 'ssd' }, tolerations },
    });
    expect(scheduled).toMatchObject({ nodeSelector: { disk: 'ssd' }, tolerations });
    // Default requests fill in what the spec omits. A limit without a request also acts as the request.
    expect(scheduled.containers[0]?.resources).toEqual({ limits: { cpu: '1' }, requests: { memory: '192Mi' } });
  });

  it('uses the image pull Secret that the operator is configured with', () => {
    const scope = createRenderContext({ settings: { pullSecret: 'registry' } });
    expect(restrictedPodSpec(scope, options).imagePullSecrets).toEqual([{ name: 'registry' }]);
  });
});
