import { deletionScenarios } from '../scenarios/deletion-scenarios.ts';
import { apiBench, selection } from './api-bench.ts';

deletionScenarios('deletion on a real kube-apiserver', apiBench, { isConcurrent: true, selection });
