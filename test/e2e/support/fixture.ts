import { beforeEach } from 'vitest';
import { dumpClusterState } from './dump.ts';
import { shouldKeepNode, startNode } from './node.ts';
import { allTestedReleases } from './releases.ts';

/** Counts the clusters that `useDeploymentFixture` has replaced. */
let replacements = 0;

/**
 * Shares an expensive deployment between the tests of a file. Call it once, at the top level of the file.
 *
 * `deploy` runs before the first test. After a failed test, the fixture prints the state of `namespaces`. It then
 * replaces the cluster and runs `deploy` again, so that one failure does not cause others. If `deploy` fails, all
 * remaining tests fail immediately with its error.
 */
export function useDeploymentFixture(namespaces: readonly string[], deploy: () => Promise<unknown>): void {
  let deployment: Promise<unknown> | undefined;
  let isDeployed = false;
  let isDiscarded = false;
  const printState = async (): Promise<void> => console.log(await dumpClusterState(namespaces));

  beforeEach(async ({ onTestFailed }) => {
    if (isDeployed && isDiscarded) {
      startNode(allTestedReleases);
      replacements++;
      [deployment, isDeployed, isDiscarded] = [undefined, false, false];
    }
    deployment ??= deploy().catch(async (error: unknown) => {
      await printState();
      throw error;
    });
    await deployment;
    isDeployed = true;
    onTestFailed(async () => {
      isDiscarded = !shouldKeepNode;
      await printState();
    }, 120_000);
  });
}

/** Runs `setUp` once for each cluster of `useDeploymentFixture`. `beforeAll` would run before the deployment. */
export function beforeFirstTest(setUp: () => Promise<void>): void {
  const results: Promise<void>[] = [];
  beforeEach(() => (results[replacements] ??= setUp()));
}
