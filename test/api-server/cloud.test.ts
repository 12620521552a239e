import { cloudScenarios } from '../scenarios/cloud-scenarios.ts';
import { apiBench, selection } from './api-bench.ts';

cloudScenarios('whole clouds on a real kube-apiserver', apiBench, selection);
