/** Runs the model test of an example that has a bug, and opens the shortest failing path in a browser. */
import { pathToFileURL } from 'node:url';
import { faultyGuestbook, runsOneVersion } from '../examples/guestbook-bug.ts';
import { openFile } from '../src/tools/cli/desktop.ts';
import { runModelTest } from '../src/testing/index.ts';

console.log("Testing a Guestbook with a bug: the guard 'server stopped' of its upgrade is always true.\n");
const { paths, failures, shortestFailure, reportFile } = await runModelTest(faultyGuestbook, {
  specChanges: [{ version: 2 }],
  invariants: { 'only one version runs': runsOneVersion },
  transitionsOnly: true,
  command: 'npm run find-bug',
  reportDir: process.env['MODEL_REPORT_DIR'] || 'model-reports',
});
if (shortestFailure === undefined || reportFile === undefined) {
  console.error(`The bug was not found on ${paths} paths.`);
  process.exitCode = 1;
} else {
  console.log(`${failures.length} of ${paths} paths failed. ${shortestFailure}\nReport: ${pathToFileURL(reportFile)}`);
  openFile(reportFile);
}
