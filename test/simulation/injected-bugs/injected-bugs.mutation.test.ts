import { afterAll, describe, expect, it } from 'vitest';
import { everyNthInNightly } from '../../support/tier.ts';
import { assertTrialsPass } from '../suite.ts';
import { findDetectingTrial, gateTrialsForBug, injectedBugsByCampaign, targetedTrialsForBug } from './search.ts';

const tally = { tested: 0, detectedByGate: 0 };

afterAll(() => {
  // Prints the summary directly to stdout, because some Vitest reporters hide the console output of passing tests.
  process.stdout.write(
    `The gate's simulation sample detects ${tally.detectedByGate} of ${tally.tested} injected bugs.\n`,
  );
});

for (const [campaign, bugs] of injectedBugsByCampaign) {
  describe(`${campaign} › detects the injected bug`, () => {
    for (const bug of everyNthInNightly(10, bugs)) {
      it(bug.name, async () => {
        tally.tested += 1;
        const inGate = await findDetectingTrial(await gateTrialsForBug(campaign, bug), bug);
        const trial = inGate ?? (await findDetectingTrial(targetedTrialsForBug(campaign, bug), bug));
        if (trial === undefined) expect.fail('every run passes with the bug injected');

        // Checks that the same run passes without the injected bug, which proves that the bug caused the failure.
        await assertTrialsPass([trial]);
        if (inGate !== undefined) tally.detectedByGate += 1;
      });
    }
  });
}
