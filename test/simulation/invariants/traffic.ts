import { qualifiedResourceName } from '../../../src/kube/object.ts';
import { writeVerbs, type InvariantChecker, type InvariantContext } from '../truth.ts';

/** Writes in one virtual minute. A bring-up, undisturbed, has about 60 in all; a whole cloud about 260 of nine services. */
const maxWritesPerMinuteFor = ({ kinds }: InvariantContext): number => Math.max(400, kinds.length * 100);
/** Each fault may make one write be sent again that had its effect already. */
const maxNoOpWritesPerFault = 3;

/** I12: requests are bounded, and a write changes something. */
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
      // The answer to a delete is not an object: until an event shows that it goes, it may be asked for again.
      if (verb === 'delete') return;
      noOpWrites.push(`${verb} ${type.kind}/${name}`);
      if (noOpWrites.length > ctx.faultCount() * maxNoOpWritesPerFault)
        ctx.reportViolation('I12', `${noOpWrites.length} writes changed nothing: ${noOpWrites.slice(-3).join(', ')}`);
    },
  };
}
