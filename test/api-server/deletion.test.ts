import { deletionScenarios } from '../scenarios/deletion-scenarios.ts';
import { apiBench } from './api-bench.ts';

deletionScenarios('deletion on a real kube-apiserver', apiBench, { isConcurrent: true });
