import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import outlines from './generated/kind-outlines.json' with { type: 'json' };

/** The outlines of all OpenStack kinds. `npm run generate` updates them. */
export const kindOutlines: readonly KindOutline[] = (outlines as Omit<KindOutline, 'operator'>[]).map((outline) => ({
  ...outline,
  operator: openStackOperator,
}));
