import { describe, expect, it } from 'vitest';
import { digest } from '../../../test/support/render-context.ts';
import { namespacedDigest } from './digest.ts';
import { isSameInputValue } from './checkpoint.ts';

describe('namespacedDigest', () => {
  const [one, other] = [namespacedDigest(digest, 'one'), namespacedDigest(digest, 'other')];

  it('differs between namespaces and is stable within one', () => {
    expect(one('hunter2')).toMatch(/^[0-9a-f]{8}:[0-9a-f]{32}$/);
    expect(one('hunter2')).toBe(namespacedDigest(digest, 'one')('hunter2'));
    expect(one('hunter2').slice(9)).not.toBe(other('hunter2').slice(9));
    expect(one('hunter2').slice(9)).not.toBe(digest('hunter2').slice(9));
  });

  it('does not treat a digest from another namespace as a change', () => {
    expect(isSameInputValue(one('a'), other('a'))).toBe(true);
    expect(isSameInputValue(one('a'), one('b'))).toBe(false);
  });
});
