import { additionScenarios } from '../scenarios/addition-scenarios.ts';
import { apiBench, selection } from './api-bench.ts';

additionScenarios('what others add on a real kube-apiserver', apiBench, { isReal: true, selection });
