import type { V1PodSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import { configSourceDigest } from './config-secret.ts';

describe('the configuration digest of a Pod', () => {
  const pod: V1PodSpec = {
    initContainers: [{ name: 'init', volumeMounts: [{ name: 'config', mountPath: '/a', subPath: 'init.sh' }] }],
    containers: [
      {
        name: 'api',
        volumeMounts: [
          { name: 'config', mountPath: '/b', subPath: 'startup.py' },
          { name: 'items', mountPath: '/c' },
          { name: 'other', mountPath: '/d', subPath: 'worker.conf' },
        ],
      },
    ],
    volumes: [
      { name: 'config', secret: { secretName: 'a-config' } },
      { name: 'items', secret: { secretName: 'a-config', items: [{ key: 'api.json', path: 'config.json' }] } },
      { name: 'other', secret: { secretName: 'other' } },
    ],
  };
  const digestWith = (file: string, text: string) =>
    configSourceDigest(createRenderContext(), () => ({ [file]: [text] }), pod);

  it.each(['startup.py', 'init.sh', 'api.json'])('changes with the mounted file %s', (file) => {
    expect(digestWith(file, 'new')).not.toBe(digestWith(file, 'old'));
  });

  it('does not change with a file that only other Pods mount', () => {
    expect(digestWith('worker.conf', 'new')).toBe(digestWith('worker.conf', 'old'));
  });
});
