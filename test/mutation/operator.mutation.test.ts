import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { createVitest, type TestCase, type TestSpecification, type Vitest } from 'vitest/node';
import { everyNthInNightly } from '../support/tier.ts';
import { operatorMutations } from './operator-mutations.ts';
import { MutationWorkspace } from './workspace.ts';

const mutations = everyNthInNightly(10, operatorMutations);

let workspace: MutationWorkspace;
/**
 * The Vitest instance that runs the tests against the mutated code. All mutations share it, so that the configuration
 * and each global setup run only once.
 */
let vitest: Vitest;
let testFiles: TestSpecification[];
/** The Vitest project that detected each mutation. Undetected mutations have no entry. */
const detectedIn: string[] = [];

beforeAll(async () => {
  const originalDirectory = process.cwd();
  workspace = new MutationWorkspace();
  // Changes to the temporary copy of the repository, because tests read files relative to the working directory.
  process.chdir(workspace.root);
  // Selects the `gate` test tier, the default and smaller test run. This proves that the mutations are detected without
  // the nightly tests.
  vi.stubEnv('TEST_TIER', 'gate');
  vi.stubEnv('TEST_SEED', undefined);
  vitest = await createVitest({ watch: false, cache: false, includeTaskLocation: true, reporters: [{}] });
  await vitest.standalone();
  testFiles = await vitest.globTestSpecifications();
  return async () => {
    await vitest.close();
    process.chdir(originalDirectory);
    workspace.remove();
  };
});

afterAll(() => {
  const projects = [...Map.groupBy(detectedIn, String)].map(([project, { length }]) => `${project}: ${length}`);
  console.log(
    `Operator mutations: ${detectedIn.length} of ${mutations.length} detected by the gate alone (${projects.join(', ')}).`,
  );
});

it.for(mutations.map((mutation) => [mutation.id, mutation] as const))('%s', async ([, mutation]) => {
  const changes = workspace.mutate(mutation);
  const detector = await findDetector(mutation.id);
  expect(await runBaseline(detector), 'The detecting test must pass without the mutation').toEqual([]);

  const errors = await workspace.withChanges(changes, () => run(detector));

  expect(errors, `The detecting test must fail on this bug: ${mutation.description}`).not.toEqual([]);
  const crashes = errors.filter(({ name }) => name !== 'AssertionError');
  expect(crashes, 'The detecting test must fail on an assertion, not crash').toEqual([]);
  detectedIn.push(detector.project.name);
});

interface Failure {
  readonly name?: string | undefined;
  readonly message: string;
}

/** Selects the first test below the `detects-mutation` comment. For a table, it selects all rows. */
async function findDetector(id: string): Promise<TestSpecification> {
  const markers = workspace.findMarkers(id);
  const [marker] = markers;
  const file = testFiles.find(({ moduleId }) => moduleId === marker?.path);
  const lines = file === undefined ? [] : await listTestLines(file);
  const line = lines.find((candidate) => candidate > (marker?.line ?? 0));
  if (file === undefined || line === undefined || markers.length > 1) {
    throw new Error(
      `Exactly one test in the gate must have the comment "// detects-mutation: ${id}" above it. ` +
        `Found ${markers.length} such comments. See test/mutation/README.md.`,
    );
  }
  return file.project.createSpecification(file.moduleId, { testLines: [line] });
}

const listTestLines = memoize(async (file) => {
  await vitest.collectTests([file]);
  const { tests, errors } = resultsOf(file);
  expect(errors, `${file.moduleId} must load without the mutation`).toEqual([]);
  return tests.map(({ location }) => location?.line ?? 0).toSorted((a, b) => a - b);
});

const runBaseline = memoize(run);

/** Runs the selected tests and returns their errors, including errors in hooks and imports. */
async function run(specification: TestSpecification): Promise<Failure[]> {
  const { unhandledErrors } = await vitest.runTestSpecifications([specification]);
  const errors = [...resultsOf(specification).errors, ...(unhandledErrors as Failure[])];
  return errors.map(({ name, message }) => ({ name, message }));
}

function resultsOf({ testModule, moduleId }: TestSpecification): { tests: TestCase[]; errors: Failure[] } {
  if (testModule === undefined) throw new Error(`Vitest reported no result for ${moduleId}`);
  const tests = [...testModule.children.allTests()];
  const suiteErrors = [testModule, ...testModule.children.allSuites()].flatMap((suite) => suite.errors());
  return { tests, errors: [...suiteErrors, ...tests.flatMap((test) => test.result().errors ?? [])] };
}

/**
 * Caches the result of `compute` for each test selection, because several mutations can share a test file or a test.
 */
function memoize<T>(compute: (specification: TestSpecification) => T): (specification: TestSpecification) => T {
  const results = new Map<string, T>();
  return (specification) => {
    const key = `${specification.moduleId}:${specification.testLines?.join()}`;
    const result = results.get(key) ?? compute(specification);
    results.set(key, result);
    return result;
  };
}
