import { qualifiedResourceName } from '../../../src/kube/object.ts';
import { writeVerbs, type InvariantChecker, type InvariantContext } from '../invariant-context.ts';

/**
 * Returns the limit of writes per virtual minute. A fault-free bring-up needs about 60 writes in total, and a control
 * plane with nine services needs about 260.
 */
const maxWritesPerMinuteFor = ({ kinds }: InvariantContext): number => Math.max(400, kinds.length * 100);
/**
 * The number of no-op writes allowed for each injected fault. A fault can make the operator repeat writes that have
 * already taken effect.
 */
const maxNoOpWritesPerFault = 3;

/** Checks invariant I12: the operator's write rate is bounded, and every write changes something. */
export function createWriteRateChecker(
  ctx: InvariantContext,
): InvariantChecker & { readonly count: () => number; readonly last: () => string } {
  const maxWritesPerMinute = maxWritesPerMinuteFor(ctx);
  let count = 0;
  let last = '';
  let minute = -1;
  let writesInMinute = 0;
  const noOpWrites: string[] = [];
  return {
    count: () => count,
    last: () => last,
    onRequestSent: ({ verb, type, name, process }) => {
      if (!writeVerbs.includes(verb) || qualifiedResourceName(type).startsWith('leases')) return;
      count += 1;
      last = `${process.identity}: ${verb} ${type.kind}/${name}`;
      const now = Math.floor(ctx.clock.monotonic() / 60_000);
      writesInMinute = now === minute ? writesInMinute + 1 : 1;
      minute = now;
      if (writesInMinute === maxWritesPerMinute)
        ctx.reportViolation('I12', `${maxWritesPerMinute} writes in a minute, the last one ${last}`);
    },
    onRequestProcessed: ({ verb, type, name }, changed, error) => {
      if (!writeVerbs.includes(verb) || changed || error !== undefined) return;
      // Does not count a repeated delete as a no-op write. A delete response contains no object, so the operator may
      // repeat the request until a watch event shows the deletion.
      if (verb === 'delete') return;
      noOpWrites.push(`${verb} ${type.kind}/${name}`);
      if (noOpWrites.length > ctx.faultCount() * maxNoOpWritesPerFault)
        ctx.reportViolation('I12', `${noOpWrites.length} writes changed nothing: ${noOpWrites.slice(-3).join(', ')}`);
    },
  };
}
