import { at, hasCondition, madeBy, makerOf, nameOf, phases, type Check, type Truth } from '../truth.ts';

const order = phases.slice(1).flat();

/** I18: services of a control plane go to another release one after the other, and back in the other order unless one is in trouble. */
export function releases(truth: Truth): Check {
  const known = new Map<string, unknown>();

  return {
    changed: ({ type, object }) => {
      const turn = order.indexOf(object.kind ?? '');
      if (turn < 0) return;
      const uid = object.metadata.uid ?? '';
      const now = at(object, 'spec', 'release');
      const before = known.get(uid);
      known.set(uid, now);
      if (type !== 'MODIFIED' || before === undefined || before === now) return;
      const maker = makerOf(truth, object);
      const all = maker === undefined ? [] : madeBy(truth, maker.cr);
      const isBack = String(now) < String(before);
      if (isBack && !hasCondition(object, 'Ready')) return;
      const first = isBack ? order.slice(turn + 1) : order.slice(0, turn);
      const late = all.find((other) => first.includes(other.kind ?? '') && at(other, 'spec', 'release') !== now);
      if (late !== undefined)
        truth.breach('I18', `${nameOf(object)} is to be of ${String(now)} while ${nameOf(late)} is not`);
    },
  };
}
