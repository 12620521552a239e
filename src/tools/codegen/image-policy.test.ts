import { Environment } from '@marcbachmann/cel-js';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import { kinds } from '../../machines/index.ts';
import { isImageAllowed } from '../../machines/engine/images.ts';
import { buildImageAdmissionPolicy } from './image-policy.ts';
import { defaultOperatorConfig } from '../../machines/openstack/operator.ts';

interface Policy {
  readonly spec: {
    readonly variables: readonly { name: string; expression: string }[];
    readonly validations: readonly { expression: string; messageExpression: string }[];
  };
}

const cel = new Environment({ unlistedVariablesAreDyn: true, enableOptionalTypes: true });

/** Evaluates the policy for a change. Returns the rejection message, or undefined if the change is admitted. */
function rejectionMessage(object: object, oldObject: object | null, images: string): unknown {
  const [policy] = buildImageAdmissionPolicy(kinds, images) as [Policy, object];
  const variables: Record<string, unknown> = {};
  for (const { name, expression } of policy.spec.variables)
    variables[name] = cel.evaluate(expression, { object, oldObject, variables });
  const [rule] = policy.spec.validations;
  if (rule === undefined) throw new Error('the policy has no rule');
  return cel.evaluate(rule.expression, { variables }) === true
    ? undefined
    : cel.evaluate(rule.messageExpression, { variables });
}

const digest = `sha256:${'0'.repeat(64)}`;

describe('the image allow list in the operator and in the admission policy', () => {
  it.each([
    { image: 'quay.io/openstack.kolla/keystone:2025.1', list: 'quay.io/openstack.kolla', allowed: true },
    { image: `quay.io/openstack.kolla/keystone@${digest}`, list: 'quay.io/openstack.kolla', allowed: true },
    { image: 'quay.io/openstack.kolla.evil/keystone:2025.1', list: 'quay.io/openstack.kolla', allowed: false },
    { image: 'quay.io.example/openstack.kolla/keystone', list: 'quay.io/openstack.kolla', allowed: false },
    { image: 'example.com/quay.io/openstack.kolla/keystone', list: 'quay.io/openstack.kolla', allowed: false },
    { image: 'quay.io:8443/openstack.kolla/keystone', list: 'quay.io', allowed: false },
    { image: 'quay.io/other/keystone', list: 'quay.io', allowed: true },
    { image: 'one.example/a:1', list: 'two.example, one.example', allowed: true },
    { image: 'one.example/nova-api:1', list: 'one.example/nova-api', allowed: true },
    { image: `one.example/nova-api:1@${digest}`, list: 'one.example/nova-api:1', allowed: true },
    { image: 'one.example/nova-api:11', list: 'one.example/nova-api:1', allowed: false },
    { image: 'one.example/nova-api-2:1', list: 'one.example/nova-api', allowed: false },
    { image: 'localhost:5000/kolla/a', list: 'localhost:5000', allowed: true },
    { image: 'kolla/keystone', list: 'docker.io/kolla', allowed: true },
    { image: 'index.docker.io/kolla/keystone', list: 'docker.io/kolla', allowed: true },
    { image: 'kolla/keystone', list: 'quay.io/kolla', allowed: false },
    { image: 'mariadb:11', list: 'docker.io/library/mariadb', allowed: true },
    { image: 'docker.io/mariadb', list: 'docker.io/library', allowed: true },
    { image: 'mariadb', list: 'docker.io/kolla', allowed: false },
    { image: 'Docker.io/kolla/keystone', list: 'docker.io/kolla', allowed: false },
    { image: 'quay.io/openstack.kolla/keystone', list: '', allowed: false },
  ])('returns $allowed for $image with the list $list', ({ image, list, allowed }) => {
    const allowedImages = list.split(', ').filter((each) => each !== '');
    expect(isImageAllowed(image, { ...defaultOperatorConfig, imagePrefix: 'none.example', allowedImages })).toBe(
      allowed,
    );
    expect(rejectionMessage({ spec: { image } }, null, list) === undefined).toBe(allowed);
    expect(rejectionMessage({ spec: { nova: { image } } }, { spec: {} }, list) === undefined).toBe(allowed);
  });

  it('rejects an overlong name even if its prefix is allowed', () => {
    const isAllowedWithLength = (length: number): boolean =>
      isImageAllowed(`one.example/${'a'.repeat(length)}`, { ...defaultOperatorConfig, allowedImages: ['one.example'] });
    expect([isAllowedWithLength(400), isAllowedWithLength(600)]).toEqual([true, false]);
  });

  it.each([
    { imagePrefix: 'quay.io/openstack.kolla', image: 'quay.io/openstack.kolla/keystone:2025.1' },
    { imagePrefix: 'kolla', image: 'docker.io/kolla/keystone' },
    { imagePrefix: 'docker.io/kolla', image: 'kolla/keystone' },
  ])('always allows $image under the image prefix $imagePrefix', ({ imagePrefix, image }) => {
    expect(isImageAllowed(image, { ...defaultOperatorConfig, imagePrefix })).toBe(true);
    expect(isImageAllowed(`example.com/${image}`, { ...defaultOperatorConfig, imagePrefix })).toBe(false);
  });
});

describe('the admission policy', () => {
  it('names the field, the image and the list', () => {
    const spec = { keystone: { image: 'one.example/a:1' }, glance: { image: 'quay.io/b' }, nova: {} };
    const message = rejectionMessage({ spec }, null, 'quay.io');
    expect(message).toEqual(mentioning('spec.keystone.image', 'one.example/a:1', 'quay.io'));
    expect(message).not.toMatch(/glance|nova|quay\.io\/b/);
  });

  it('admits an update that keeps a disallowed image, and rejects a change to another one', () => {
    const withImage = (image: string) => ({ spec: { image } });
    expect(rejectionMessage(withImage('one.example/a:1'), withImage('one.example/a:1'), 'quay.io')).toBeUndefined();
    expect(rejectionMessage(withImage('one.example/a:2'), withImage('one.example/a:1'), 'quay.io')).toContain(
      'one.example/a:2',
    );
  });
});
