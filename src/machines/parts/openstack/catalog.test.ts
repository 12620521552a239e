import { describe, expect, it } from 'vitest';
import { digest, buildLiveObject, createRenderContext } from '../../../../test/support/scope.ts';
import { Builtin } from '../../../kube/object.ts';
import { catalogRegistrationJob } from './catalog.ts';

const registrationJob = catalogRegistrationJob<object>({
  type: 'image',
  name: 'glance',
  roles: ['admin'],
  url: () => 'http://a-api.ns.svc:9292',
});

const password = buildLiveObject(Builtin.Secret, 'a-service-password', { digests: { password: digest('p') } });
const config = buildLiveObject(Builtin.Secret, 'a-config', { digests: {} });

describe('the Job for an entry in the catalog', () => {
  it.each([
    { objects: [], missing: 'a-service-password' },
    { objects: [config], missing: 'a-service-password' },
    { objects: [password], missing: 'a-config' },
  ])('is not begun, and so not begun twice, while Secret/$missing is not there', ({ objects, missing }) => {
    const { action, reason, involvedObject } = registrationJob.observe(createRenderContext({ objects }));
    expect({ due: action, reason, by: involvedObject }).toEqual({
      due: undefined,
      reason: 'Waiting',
      by: { kind: 'Secret', name: missing },
    });
  });

  it('is begun once it has all that it reads', () => {
    expect(registrationJob.observe(createRenderContext({ objects: [password, config] })).action).toMatchObject({
      verb: 'create',
    });
  });
});
