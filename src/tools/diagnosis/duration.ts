/** Formats a duration for display, such as `45 s`, `3 min 20 s`, `2 h 5 min` or `3 d`. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 10 && seconds % 60 > 0) return `${minutes} min ${seconds % 60} s`;
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return hours < 6 && minutes % 60 > 0 ? `${hours} h ${minutes % 60} min` : `${hours} h`;
  return `${Math.floor(hours / 24)} d`;
}

/** Formats the duration of a step. It is more precise than `formatDuration`, such as `0.4 s`. */
export function formatStepDuration(ms: number): string {
  return ms < 9_950 ? `${Math.max(0, Math.round(ms / 100)) / 10} s` : formatDuration(ms);
}
