import type { ResourceHealth } from '../diagnosis/health.ts';

/** SVG path data for the 16x16 icon of each health value. Paths are used so that the icons do not depend on a font. */
export const healthIconPaths: Readonly<Record<ResourceHealth, string>> = {
  active: 'M13 8a5 5 0 1 1-1.6-3.7M13.2 2v3h-3',
  done: 'M3.5 8.5l3 3L12.5 5',
  waiting: 'M8 2.5a5.5 5.5 0 1 0 0 11a5.5 5.5 0 0 0 0-11M8 5v3.2l2.2 1.3',
  failed: 'M4 4l8 8M12 4l-8 8',
  actionRequired: 'M8 3v6M8 12.4v.2',
  unknown: 'M5.4 5.6a2.6 2.6 0 1 1 3.8 2.3C8.3 8.4 8 8.9 8 9.8M8 12.6v.2',
  paused: 'M5.5 4v8M10.5 4v8',
};
