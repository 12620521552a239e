import { afterAll, beforeAll, expect, it } from 'vitest';
import { everyNthInNightly } from '../support/tier.ts';
import { findGaleraFailure, galeraRunsByTier, type GaleraCampaign } from '../galera-sim/simulator.ts';
import { galeraMutations } from './galera-mutations.ts';
import { MutationWorkspace } from './workspace.ts';

const mutations = everyNthInNightly(10, galeraMutations);
const gateSample: GaleraCampaign = { firstSeed: 1, runs: galeraRunsByTier.gate };

/**
 * The highest simulator seed to try. The extra seeds run only if the default seeds of the `gate` test tier miss a
 * mutation.
 */
const LAST_SEED = 300;

let workspace: MutationWorkspace;
const tally = { detected: 0, byGate: 0 };

beforeAll(() => {
  workspace = new MutationWorkspace();
  return () => workspace.remove();
});

afterAll(() => {
  console.log(
    `Galera mutations: ${tally.detected} of ${mutations.length} detected, ` +
      `${tally.byGate} by the gate alone (${gateSample.runs} seeds).`,
  );
});

it.for(mutations.map((mutation) => [mutation.id, mutation] as const))(
  '%s',
  async ([id, mutation], { annotate, signal }) => {
    const changes = workspace.mutate(mutation);
    const search = (campaign: GaleraCampaign) =>
      workspace.withChanges(changes, () => findGaleraFailure(workspace.root, campaign, signal));
    const extendedSearch: GaleraCampaign = workspace.hasMarkedFaults(id)
      ? { firstSeed: 1, runs: LAST_SEED, faultsFor: id }
      : { firstSeed: gateSample.runs + 1, runs: LAST_SEED - gateSample.runs };

    const inGate = await search(gateSample);
    const failure = inGate ?? (await search(extendedSearch));
    if (failure === null) expect.unreachable(`The simulator must fail on this bug: ${mutation.description}`);
    expect(failure, 'The run must violate an invariant, not crash').toMatchObject({ isViolation: true });

    const replay = { ...(inGate === null ? extendedSearch : gateSample), firstSeed: failure.seed, runs: 1 };
    expect(
      await findGaleraFailure(workspace.root, replay, signal),
      'The run must pass without the mutation',
    ).toBeNull();

    await annotate(`${inGate === null ? 'Extended search' : 'Gate sample'}, seed ${failure.seed}: ${failure.message}`);
    tally.detected++;
    if (inGate !== null) tally.byGate++;
  },
);
