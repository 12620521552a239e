import { pauseAndDeletionRows, type TransitionTableRow } from './transition-row.ts';

/**
 * Returns one test case for each provisioning step in `expectedStates`. In each case, the result of the completed step
 * is lost. The machine must return to the step's expected state in one transition.
 */
function lostStepRows(
  storedState: string,
  doneUpTo: string,
  expectedStates: Readonly<Record<string, string>>,
): TransitionTableRow[] {
  return Object.entries(expectedStates).map(([step, to]) => ({
    storedState,
    doneUpTo,
    override: [step, 'lost'],
    expectedState: to,
    transitionCount: 1,
  }));
}

/**
 * Returns the test cases for a state machine with strictly sequential provisioning steps. The machine waits before the
 * first incomplete step, even if later steps are done. If a step's result is lost, the machine returns to the state
 * before that step.
 */
function sequentialStepRows(...steps: readonly [string, ...string[]]): TransitionTableRow[] {
  const states = ['Pending', ...steps];
  const stateBefore = (step: string): string => states[states.indexOf(step) - 1] ?? '';
  const last = steps.at(-1) ?? '';
  const regressionRows = (storedState: string, doneUpTo: string): TransitionTableRow[] =>
    lostStepRows(
      storedState,
      doneUpTo,
      Object.fromEntries(steps.slice(0, steps.indexOf(doneUpTo) + 1).map((step) => [step, stateBefore(step)])),
    );
  return [
    { storedState: 'Pending', doneUpTo: '', expectedState: 'Pending' },
    { storedState: 'Pending', doneUpTo: last, expectedState: 'Ready' },
    ...steps.flatMap((step): TransitionTableRow[] => [
      {
        storedState: stateBefore(step),
        doneUpTo: stateBefore(step),
        override: [step, 'working'],
        expectedState: stateBefore(step),
      },
      {
        storedState: stateBefore(step),
        doneUpTo: stateBefore(step),
        override: [step, 'failed'],
        expectedState: stateBefore(step),
      },
      { storedState: stateBefore(step), doneUpTo: step, expectedState: step === last ? 'Ready' : step },
      ...regressionRows(step, step),
    ]),
    { storedState: last, doneUpTo: last, expectedState: 'Ready' },
    { storedState: 'Ready', doneUpTo: last, expectedState: 'Ready' },
    ...regressionRows('Ready', last),
    ...pauseAndDeletionRows([...states, 'Ready'], last),
  ];
}

/** The expected transitions for a kind whose only step deploys a workload, such as a Deployment. */
const workloadOnlyRows: readonly TransitionTableRow[] = [
  { storedState: 'Pending', doneUpTo: '', expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: '', override: ['Deployed', 'working'], expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: '', override: ['Deployed', 'failed'], expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: 'Deployed', expectedState: 'Ready' },
  { storedState: 'Deployed', doneUpTo: 'Deployed', expectedState: 'Ready' },
  { storedState: 'Deployed', doneUpTo: '', expectedState: 'Pending', transitionCount: 1 },
  { storedState: 'Ready', doneUpTo: 'Deployed', expectedState: 'Ready' },
  { storedState: 'Ready', doneUpTo: '', override: ['Deployed', 'lost'], expectedState: 'Pending', transitionCount: 1 },
  ...pauseAndDeletionRows(['Pending', 'Deployed', 'Ready'], 'Deployed'),
];

/** The expected transitions for a kind that creates Secrets and then deploys a workload, such as a StatefulSet. */
const serverRows: readonly TransitionTableRow[] = [
  { storedState: 'Pending', doneUpTo: '', expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: '', override: ['SecretsReady', 'failed'], expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: 'SecretsReady', expectedState: 'SecretsReady' },
  { storedState: 'Pending', doneUpTo: 'Deployed', expectedState: 'Ready' },
  { storedState: 'SecretsReady', doneUpTo: 'SecretsReady', expectedState: 'SecretsReady' },
  {
    storedState: 'SecretsReady',
    doneUpTo: 'SecretsReady',
    override: ['Deployed', 'blocked'],
    expectedState: 'SecretsReady',
  },
  { storedState: 'SecretsReady', doneUpTo: '', expectedState: 'Pending' },
  { storedState: 'SecretsReady', doneUpTo: 'Deployed', expectedState: 'Ready' },
  { storedState: 'Deployed', doneUpTo: 'Deployed', expectedState: 'Ready' },
  {
    storedState: 'Deployed',
    doneUpTo: 'Deployed',
    override: ['SecretsReady', 'lost'],
    expectedState: 'Pending',
    transitionCount: 1,
  },
  { storedState: 'Deployed', doneUpTo: 'SecretsReady', expectedState: 'SecretsReady', transitionCount: 1 },
  { storedState: 'Ready', doneUpTo: 'Deployed', expectedState: 'Ready' },
  {
    storedState: 'Ready',
    doneUpTo: 'Deployed',
    override: ['SecretsReady', 'lost'],
    expectedState: 'Pending',
    transitionCount: 1,
  },
  {
    storedState: 'Ready',
    doneUpTo: 'Deployed',
    override: ['Deployed', 'failed'],
    expectedState: 'SecretsReady',
    transitionCount: 1,
  },
  ...pauseAndDeletionRows(['Pending', 'SecretsReady', 'Deployed', 'Ready'], 'Deployed'),
];

/** The expected transitions for an OpenStack service that has a database and a Keystone catalog entry. */
const serviceRows: readonly TransitionTableRow[] = [
  { storedState: 'Pending', doneUpTo: '', expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: '', override: ['SecretsReady', 'blocked'], expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: 'SecretsReady', expectedState: 'SecretsReady' },
  { storedState: 'Pending', doneUpTo: 'DBSynced', expectedState: 'DBSynced' },
  { storedState: 'Pending', doneUpTo: 'Bootstrapped', expectedState: 'Ready' },
  { storedState: 'SecretsReady', doneUpTo: 'SecretsReady', expectedState: 'SecretsReady' },
  {
    storedState: 'SecretsReady',
    doneUpTo: 'SecretsReady',
    override: ['DBCreated', 'blocked'],
    expectedState: 'SecretsReady',
  },
  { storedState: 'SecretsReady', doneUpTo: 'DBCreated', expectedState: 'DBCreated' },
  { storedState: 'SecretsReady', doneUpTo: '', override: ['SecretsReady', 'lost'], expectedState: 'Pending' },
  { storedState: 'DBCreated', doneUpTo: 'DBCreated', override: ['DBSynced', 'working'], expectedState: 'DBCreated' },
  { storedState: 'DBCreated', doneUpTo: 'DBCreated', override: ['DBSynced', 'failed'], expectedState: 'DBCreated' },
  { storedState: 'DBCreated', doneUpTo: 'DBSynced', expectedState: 'DBSynced' },
  { storedState: 'DBCreated', doneUpTo: 'DBCreated', override: ['SecretsReady', 'lost'], expectedState: 'Pending' },
  { storedState: 'DBCreated', doneUpTo: 'SecretsReady', expectedState: 'SecretsReady' },
  { storedState: 'DBSynced', doneUpTo: 'DBSynced', expectedState: 'DBSynced' },
  { storedState: 'DBSynced', doneUpTo: 'Deployed', expectedState: 'Deployed' },
  { storedState: 'DBSynced', doneUpTo: 'DBSynced', override: ['SecretsReady', 'lost'], expectedState: 'Pending' },
  { storedState: 'DBSynced', doneUpTo: 'DBSynced', override: ['DBCreated', 'lost'], expectedState: 'SecretsReady' },
  { storedState: 'DBSynced', doneUpTo: 'DBCreated', override: ['DBSynced', 'lost'], expectedState: 'DBCreated' },
  { storedState: 'Deployed', doneUpTo: 'Deployed', expectedState: 'Deployed' },
  { storedState: 'Deployed', doneUpTo: 'Deployed', override: ['Bootstrapped', 'working'], expectedState: 'Deployed' },
  { storedState: 'Deployed', doneUpTo: 'Bootstrapped', expectedState: 'Ready' },
  {
    storedState: 'Deployed',
    doneUpTo: 'Deployed',
    override: ['SecretsReady', 'lost'],
    expectedState: 'Pending',
    transitionCount: 1,
  },
  {
    storedState: 'Deployed',
    doneUpTo: 'Deployed',
    override: ['DBCreated', 'failed'],
    expectedState: 'SecretsReady',
    transitionCount: 1,
  },
  {
    storedState: 'Deployed',
    doneUpTo: 'Deployed',
    override: ['DBSynced', 'lost'],
    expectedState: 'DBCreated',
    transitionCount: 1,
  },
  {
    storedState: 'Deployed',
    doneUpTo: 'Deployed',
    override: ['Deployed', 'todo'],
    expectedState: 'DBSynced',
    transitionCount: 1,
  },
  { storedState: 'Bootstrapped', doneUpTo: 'Bootstrapped', expectedState: 'Ready' },
  {
    storedState: 'Bootstrapped',
    doneUpTo: 'Bootstrapped',
    override: ['SecretsReady', 'lost'],
    expectedState: 'Pending',
    transitionCount: 1,
  },
  {
    storedState: 'Bootstrapped',
    doneUpTo: 'Bootstrapped',
    override: ['DBCreated', 'lost'],
    expectedState: 'SecretsReady',
    transitionCount: 1,
  },
  {
    storedState: 'Bootstrapped',
    doneUpTo: 'Bootstrapped',
    override: ['DBSynced', 'lost'],
    expectedState: 'DBCreated',
    transitionCount: 1,
  },
  {
    storedState: 'Bootstrapped',
    doneUpTo: 'Bootstrapped',
    override: ['Deployed', 'lost'],
    expectedState: 'DBSynced',
    transitionCount: 1,
  },
  { storedState: 'Bootstrapped', doneUpTo: 'Deployed', expectedState: 'Deployed', transitionCount: 1 },
  { storedState: 'Ready', doneUpTo: 'Bootstrapped', expectedState: 'Ready' },
  {
    storedState: 'Ready',
    doneUpTo: 'Bootstrapped',
    override: ['SecretsReady', 'lost'],
    expectedState: 'Pending',
    transitionCount: 1,
  },
  {
    storedState: 'Ready',
    doneUpTo: 'Bootstrapped',
    override: ['DBCreated', 'lost'],
    expectedState: 'SecretsReady',
    transitionCount: 1,
  },
  {
    storedState: 'Ready',
    doneUpTo: 'Bootstrapped',
    override: ['DBSynced', 'lost'],
    expectedState: 'DBCreated',
    transitionCount: 1,
  },
  {
    storedState: 'Ready',
    doneUpTo: 'Bootstrapped',
    override: ['Deployed', 'todo'],
    expectedState: 'DBSynced',
    transitionCount: 1,
  },
  {
    storedState: 'Ready',
    doneUpTo: 'Bootstrapped',
    override: ['Bootstrapped', 'lost'],
    expectedState: 'Deployed',
    transitionCount: 1,
  },
  ...pauseAndDeletionRows(
    ['Pending', 'SecretsReady', 'DBCreated', 'DBSynced', 'Deployed', 'Bootstrapped', 'Ready'],
    'Bootstrapped',
  ),
];

/**
 * The expected transitions for a control plane, which deploys infrastructure, identity, core services and public
 * endpoints in that order.
 */
const controlPlaneRows = sequentialStepRows(
  'InfrastructureReady',
  'IdentityReady',
  'CoreServicesReady',
  'PublicEndpointsReady',
);

/**
 * The expected transitions for Nova, which has two extra steps. One sets up the Nova cell. The other runs last and
 * waits for the compute nodes.
 */
const novaRows: readonly TransitionTableRow[] = [
  { storedState: 'Pending', doneUpTo: '', expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: '', override: ['SecretsReady', 'blocked'], expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: '', override: ['Bootstrapped', 'done'], expectedState: 'Pending' },
  { storedState: 'Pending', doneUpTo: 'SecretsReady', expectedState: 'SecretsReady' },
  { storedState: 'Pending', doneUpTo: 'ComputesReady', expectedState: 'Ready' },
  {
    storedState: 'SecretsReady',
    doneUpTo: 'SecretsReady',
    override: ['DBCreated', 'working'],
    expectedState: 'SecretsReady',
  },
  { storedState: 'SecretsReady', doneUpTo: 'DBCreated', expectedState: 'DBCreated' },
  ...lostStepRows('SecretsReady', 'SecretsReady', { SecretsReady: 'Pending' }),
  { storedState: 'DBCreated', doneUpTo: 'DBCreated', override: ['DBSynced', 'failed'], expectedState: 'DBCreated' },
  { storedState: 'DBCreated', doneUpTo: 'DBSynced', expectedState: 'DBSynced' },
  ...lostStepRows('DBCreated', 'DBCreated', { SecretsReady: 'Pending', DBCreated: 'SecretsReady' }),
  { storedState: 'DBSynced', doneUpTo: 'DBSynced', override: ['CellReady', 'working'], expectedState: 'DBSynced' },
  { storedState: 'DBSynced', doneUpTo: 'CellReady', expectedState: 'CellReady' },
  ...lostStepRows('DBSynced', 'DBSynced', {
    SecretsReady: 'Pending',
    DBCreated: 'SecretsReady',
    DBSynced: 'DBCreated',
  }),
  { storedState: 'CellReady', doneUpTo: 'CellReady', override: ['Deployed', 'working'], expectedState: 'CellReady' },
  // The machine stays in `CellReady` until the `Deployed` step is done. Completing the later `Bootstrapped` step (the
  // Keystone catalog entry) does not advance it.
  { storedState: 'CellReady', doneUpTo: 'CellReady', override: ['Bootstrapped', 'done'], expectedState: 'CellReady' },
  { storedState: 'CellReady', doneUpTo: 'Deployed', expectedState: 'Deployed' },
  ...lostStepRows('CellReady', 'CellReady', {
    SecretsReady: 'Pending',
    DBCreated: 'SecretsReady',
    DBSynced: 'DBCreated',
    CellReady: 'DBSynced',
  }),
  { storedState: 'Deployed', doneUpTo: 'Deployed', override: ['Bootstrapped', 'working'], expectedState: 'Deployed' },
  { storedState: 'Deployed', doneUpTo: 'Bootstrapped', expectedState: 'Bootstrapped' },
  ...lostStepRows('Deployed', 'Deployed', {
    SecretsReady: 'Pending',
    DBCreated: 'SecretsReady',
    DBSynced: 'DBCreated',
    CellReady: 'DBSynced',
    Deployed: 'CellReady',
  }),
  {
    storedState: 'Bootstrapped',
    doneUpTo: 'Bootstrapped',
    override: ['ComputesReady', 'working'],
    expectedState: 'Bootstrapped',
  },
  { storedState: 'Bootstrapped', doneUpTo: 'ComputesReady', expectedState: 'Ready' },
  ...lostStepRows('Bootstrapped', 'Bootstrapped', {
    SecretsReady: 'Pending',
    DBCreated: 'SecretsReady',
    DBSynced: 'DBCreated',
    CellReady: 'DBSynced',
    Deployed: 'CellReady',
    Bootstrapped: 'Deployed',
  }),
  { storedState: 'ComputesReady', doneUpTo: 'ComputesReady', expectedState: 'Ready' },
  ...lostStepRows('ComputesReady', 'ComputesReady', {
    SecretsReady: 'Pending',
    DBCreated: 'SecretsReady',
    DBSynced: 'DBCreated',
    CellReady: 'DBSynced',
    Deployed: 'CellReady',
    Bootstrapped: 'Deployed',
    ComputesReady: 'Bootstrapped',
  }),
  { storedState: 'Ready', doneUpTo: 'ComputesReady', expectedState: 'Ready' },
  ...lostStepRows('Ready', 'ComputesReady', {
    SecretsReady: 'Pending',
    DBCreated: 'SecretsReady',
    DBSynced: 'DBCreated',
    CellReady: 'DBSynced',
    Deployed: 'CellReady',
    Bootstrapped: 'Deployed',
    ComputesReady: 'Bootstrapped',
  }),
  ...pauseAndDeletionRows(
    [
      'Pending',
      'SecretsReady',
      'DBCreated',
      'DBSynced',
      'CellReady',
      'Deployed',
      'Bootstrapped',
      'ComputesReady',
      'Ready',
    ],
    'ComputesReady',
  ),
];

/**
 * Adds the test cases for the states that follow the first deployment: `Ready`, `Progressing` and `Degraded`.
 *
 * A row of `rows` in which a step of a Ready resource is incomplete describes a resource without a record of its first
 * deployment, which restarts at `Pending`. With that record, the resource never enters the state of a step.
 */
function withOperatingStates(rows: readonly TransitionTableRow[], steps: readonly string[]): TransitionTableRow[] {
  const last = steps.at(-1) ?? '';
  const operating = ['Ready', 'Progressing', 'Degraded'];
  const isRegression = ({ storedState, doneUpTo, override }: TransitionTableRow): boolean =>
    storedState === 'Ready' && (doneUpTo !== last || override !== undefined);
  const regressions = rows.filter(isRegression).map(({ transitionCount: _, ...row }) => row);
  const lifecycleChanges = rows.filter(
    ({ storedState, lifecycle }) => storedState === 'Ready' && lifecycle !== undefined,
  );
  const healthRows = (storedState: string): TransitionTableRow[] =>
    (
      [
        { expectedState: 'Ready', doneUpTo: last },
        { expectedState: 'Progressing', doneUpTo: last, isUnhealthy: true, isPlanned: true },
        { expectedState: 'Degraded', doneUpTo: last, isUnhealthy: true },
        { expectedState: 'Progressing', doneUpTo: '', isProvisioned: true, isPlanned: true },
        { expectedState: 'Degraded', doneUpTo: '', isProvisioned: true },
        { expectedState: 'Pending', doneUpTo: '' },
      ] as const
    ).map((row) => ({ ...row, storedState, transitionCount: row.expectedState === storedState ? 0 : 1 }));
  return [
    ...rows.filter((row) => !isRegression(row)),
    ...operating.flatMap((storedState) => [
      ...healthRows(storedState),
      ...[...regressions, ...lifecycleChanges].map((row) => ({ ...row, storedState })),
    ]),
    ...['Pending', ...steps].map((storedState): TransitionTableRow => ({
      storedState,
      doneUpTo: '',
      isProvisioned: true,
      isPlanned: true,
      expectedState: 'Progressing',
      transitionCount: 1,
    })),
  ];
}

/** Returns the test cases for a run-once operation, which leaves `Succeeded` and `Failed` only when it is deleted. */
function operationRows(steps: readonly [string, ...string[]]): TransitionTableRow[] {
  const last = steps.at(-1) ?? '';
  return [
    ...sequentialStepRows(...steps)
      .filter(({ storedState }) => storedState !== 'Ready')
      .map((row) => (row.expectedState === 'Ready' ? { ...row, expectedState: 'Succeeded' } : row)),
    ...['Pending', ...steps].map((storedState): TransitionTableRow => ({
      storedState,
      doneUpTo: '',
      hasFailed: true,
      expectedState: 'Failed',
      transitionCount: 1,
    })),
    ...['Succeeded', 'Failed'].flatMap((storedState): TransitionTableRow[] => [
      { storedState, doneUpTo: '', expectedState: storedState },
      { storedState, doneUpTo: last, expectedState: storedState },
      { storedState, doneUpTo: last, lifecycle: 'paused', expectedState: storedState },
      { storedState, doneUpTo: last, lifecycle: 'deleting', expectedState: 'Deleting.Requested' },
    ]),
  ];
}

/**
 * The expected behavior of each machine, keyed by its step names. The rows are hand-written, so that they are
 * independent of the implementation. Kinds with the same steps share a table.
 */
const baseTables: Readonly<Record<string, readonly TransitionTableRow[]>> = {
  'SecretsReady Scheduled': sequentialStepRows('SecretsReady', 'Scheduled'),
  Deployed: workloadOnlyRows,
  'SecretsReady IdentityApplied ResourcesApplied ImagesApplied': sequentialStepRows(
    'SecretsReady',
    'IdentityApplied',
    'ResourcesApplied',
    'ImagesApplied',
  ),
  'Deployed NodesReady': sequentialStepRows('Deployed', 'NodesReady'),
  'SecretsReady Deployed': serverRows,
  'SecretsReady DBCreated DBSynced Deployed Bootstrapped': serviceRows,
  'SecretsReady DBCreated DBSynced Deployed Bootstrapped OVNSynced': sequentialStepRows(
    'SecretsReady',
    'DBCreated',
    'DBSynced',
    'Deployed',
    'Bootstrapped',
    'OVNSynced',
  ),
  'SecretsReady DBCreated DBSynced OVNSynced Deployed Bootstrapped NodesReady': sequentialStepRows(
    'SecretsReady',
    'DBCreated',
    'DBSynced',
    'OVNSynced',
    'Deployed',
    'Bootstrapped',
    'NodesReady',
  ),
  'SecretsReady DBCreated DBSynced BackendsReady Deployed Bootstrapped DBCleanedUp': sequentialStepRows(
    'SecretsReady',
    'DBCreated',
    'DBSynced',
    'BackendsReady',
    'Deployed',
    'Bootstrapped',
    'DBCleanedUp',
  ),
  'SecretsReady DBCreated DBSynced BackendsReady Deployed Bootstrapped': sequentialStepRows(
    'SecretsReady',
    'DBCreated',
    'DBSynced',
    'BackendsReady',
    'Deployed',
    'Bootstrapped',
  ),
  'SecretsReady DBCreated DBSynced PoolConfigured Deployed Bootstrapped': sequentialStepRows(
    'SecretsReady',
    'DBCreated',
    'DBSynced',
    'PoolConfigured',
    'Deployed',
    'Bootstrapped',
  ),
  'SecretsReady DBCreated DBSynced CellReady Deployed Bootstrapped ComputesReady': novaRows,
  'InfrastructureReady IdentityReady CoreServicesReady PublicEndpointsReady': controlPlaneRows,
};

/**
 * The expected transitions of each state machine, including those after the first deployment. The key is the machine's step names,
 * joined by spaces.
 */
export const transitionTables: Readonly<Record<string, readonly TransitionTableRow[]>> = Object.fromEntries([
  ...Object.entries(baseTables).map(([steps, rows]) => [steps, withOperatingStates(rows, steps.split(' '))]),
  ...[
    'SecretsReady Uploaded Verified Pruned',
    'SecretsReady Checked Compatible Confirmed UndoPrepared ServicesStopped Imported KeysRestored ServicesResumed Audited Completed',
  ].map((steps) => [steps, operationRows(steps.split(' ') as [string, ...string[]])]),
]);
