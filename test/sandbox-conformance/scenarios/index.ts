import type { ConformanceSuite } from '../step.ts';
import { serverSideApplySuite } from './apply.ts';
import { basicCrudSuite } from './basics.ts';
import { builtinControllersSuite } from './controllers.ts';
import { deletionSuite } from './deletion.ts';
import { evictionSuite } from './evictions.ts';
import { kubectlSuite } from './kubectl.ts';
import { listRequestsSuite } from './lists.ts';
import { networkingSuite } from './network.ts';
import { fieldOwnershipSuite } from './ownership.ts';
import { crdValidationSuite } from './validation.ts';
import { watchRequestsSuite } from './watch.ts';

export const conformanceSuites: readonly ConformanceSuite[] = [
  basicCrudSuite,
  serverSideApplySuite,
  fieldOwnershipSuite,
  listRequestsSuite,
  watchRequestsSuite,
  crdValidationSuite,
  deletionSuite,
  builtinControllersSuite,
  networkingSuite,
  evictionSuite,
  kubectlSuite,
];
