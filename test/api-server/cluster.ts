import { appendFileSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startRealCluster, type RealCluster } from '../support/real-cluster.ts';

// Runs before each test file. An operator manages a whole cluster, so each worker has its own cluster, which the
// worker's first file starts. Tests find the cluster through environment variables.
const { TEST_CLUSTERS: folder = '', VITEST_POOL_ID: worker = '1' } = process.env;
const name = `test-api-${worker}`;
const file = join(folder, name);
// Creating the file first ensures that the teardown also stops a cluster whose setup failed.
appendFileSync(file, '');
if (statSync(file).size === 0) writeFileSync(file, JSON.stringify(startRealCluster(name, { nodes: 3 })));
const cluster = JSON.parse(readFileSync(file, 'utf8')) as Omit<RealCluster, 'stop'>;
process.env['TEST_CLUSTER'] = cluster.name;
process.env['TEST_KUBECONFIG'] = cluster.kubeconfig;
process.env['TEST_KUBECTL'] = cluster.kubectl;
process.env['TEST_AUDIT_LOG'] = cluster.auditLog;
process.env['TEST_OPERATOR_KUBECONFIG'] = cluster.operatorKubeconfig;
