import { expect, it } from 'vitest';
import { live, now } from '../../../../test/support/scope.ts';
import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import { askedAgain } from './missing-pods.ts';

it.each([
  { offsetMs: -1000, verb: undefined },
  { offsetMs: 86_400_000, verb: 'patch' },
])(
  'does not let a timestamp in the future postpone the retry of a rejected Pod: $offsetMs ms',
  ({ offsetMs, verb }) => {
    const annotations = { [Annotation.askedAgain]: new Date(now + offsetMs).toISOString() };
    const deployment = live(Builtin.Deployment, 'a-api', { metadata: { annotations } });
    expect(askedAgain(Builtin.Deployment, deployment, now).due?.verb).toBe(verb);
  },
);
