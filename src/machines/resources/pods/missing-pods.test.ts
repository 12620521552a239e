import { expect, it } from 'vitest';
import { buildLiveObject, now } from '../../../../test/support/render-context.ts';
import { Builtin } from '../../../kube/object.ts';
import { retryPodCreation } from './missing-pods.ts';
import { Annotation, openStackOperator } from '../../openstack/operator.ts';

it.each([
  { offsetMs: -1000, verb: undefined },
  { offsetMs: 86_400_000, verb: 'patch' },
])(
  'does not let a timestamp in the future postpone the retry of a rejected Pod: $offsetMs ms',
  ({ offsetMs, verb }) => {
    const annotations = { [Annotation.askedAgain]: new Date(now + offsetMs).toISOString() };
    const deployment = buildLiveObject(Builtin.Deployment, 'a-api', { metadata: { annotations } });
    expect(retryPodCreation(openStackOperator, Builtin.Deployment, deployment, now).action?.verb).toBe(verb);
  },
);
