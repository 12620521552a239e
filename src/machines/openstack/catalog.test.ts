import { describe, expect, it } from 'vitest';
import { digest, buildLiveObject, createRenderContext } from '../../../test/support/render-context.ts';
import { Builtin } from '../../kube/object.ts';
import { catalogRegistrationJob } from './catalog.ts';

const registrationJob = catalogRegistrationJob<object>({
  type: 'image',
  name: 'glance',
  roles: ['admin'],
  url: () => 'http://a-api.ns.svc:9292',
});

const password = buildLiveObject(Builtin.Secret, 'a-service-password', { digests: { password: digest('p') } });
const config = buildLiveObject(Builtin.Secret, 'a-config', { digests: {} });

describe('catalog registration Job', () => {
  it.each([
    { objects: [], missing: 'a-service-password' },
    { objects: [config], missing: 'a-service-password' },
    { objects: [password], missing: 'a-config' },
  ])('is not created while Secret/$missing does not exist', ({ objects, missing }) => {
    const { action, reason, involvedObject } = registrationJob.observe(createRenderContext({ objects }));
    expect({ action, reason, involvedObject }).toEqual({
      action: undefined,
      reason: 'Waiting',
      involvedObject: { kind: 'Secret', name: missing },
    });
  });

  it('is created once all Secrets that it mounts exist', () => {
    expect(registrationJob.observe(createRenderContext({ objects: [password, config] })).action).toMatchObject({
      verb: 'create',
    });
  });
});
