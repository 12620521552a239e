const units = [
  ['d', 86_400, 2],
  ['h', 3600, 1],
  ['min', 60, 1],
  ['s', 1, 0],
] as const;

/**
 * Formats milliseconds with the two largest units, such as `45 s`, `3 min 20 s`, `24 h 51 min` or `2 d 23 h`. The
 * compact form, such as `24h51m`, is the same value in the style of kubectl.
 */
export function formatDuration(ms: number, isCompact = false): string {
  const seconds = Math.max(0, Math.round(ms / 1000)) || 0;
  const first = units.findIndex(([, size, minimum]) => seconds >= size * minimum);
  const parts = units.slice(first, first + 2).map(([unit, size], index) => ({
    unit,
    count: Math.floor((index === 0 ? seconds : seconds % (units[first]?.[1] ?? 1)) / size),
  }));
  if (isCompact) return parts.map(({ unit, count }) => `${count}${unit.charAt(0)}`).join('');
  return parts.flatMap(({ unit, count }, index) => (index > 0 && count === 0 ? [] : `${count} ${unit}`)).join(' ');
}

/** Formats the duration of a step. It is more precise than `formatDuration`, such as `0.4 s`. */
export function formatStepDuration(ms: number): string {
  return ms < 9_950 ? `${Math.max(0, Math.round(ms / 100)) / 10} s` : formatDuration(ms);
}
