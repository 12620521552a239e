import { scenarios } from '../scenarios/scenarios.ts';
import { apiBench, selection } from './api-bench.ts';

scenarios('on a real kube-apiserver', apiBench, selection);
