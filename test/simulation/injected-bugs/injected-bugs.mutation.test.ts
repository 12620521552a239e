import { afterAll, describe, expect, it } from 'vitest';
import { assertTrialsPass } from '../suite.ts';
import { findDetectingTrial, gateTrialsForBug, injectedBugsByCampaign, targetedTrialsForBug } from './search.ts';

const tally = { tested: 0, detectedByGate: 0 };

afterAll(() => {
  // Some reporters hide the console output of passing tests.
  process.stdout.write(
    `The gate's simulation sample detects ${tally.detectedByGate} of ${tally.tested} injected bugs.\n`,
  );
});

for (const [campaign, bugs] of injectedBugsByCampaign) {
  describe(`${campaign} › detects the injected bug`, () => {
    for (const bug of bugs) {
      it(bug.name, async () => {
        tally.tested += 1;
        const inGate = await findDetectingTrial(await gateTrialsForBug(campaign, bug), bug);
        const trial = inGate ?? (await findDetectingTrial(targetedTrialsForBug(campaign, bug), bug));
        if (trial === undefined) expect.fail('every run passes with the bug injected');

        // The failure counts only if the same run passes without the bug.
        await assertTrialsPass([trial]);
        if (inGate !== undefined) tally.detectedByGate += 1;
      });
    }
  });
}
