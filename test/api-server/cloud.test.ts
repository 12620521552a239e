import { cloudScenarios } from '../scenarios/cloud-scenarios.ts';
import { apiBench } from './api-bench.ts';

cloudScenarios('whole clouds on a real kube-apiserver', apiBench);
