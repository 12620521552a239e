import { appendFileSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startRealCluster, type RealCluster } from '../support/real-cluster.ts';

// Provides a cluster before each test file runs. Each Vitest worker has its own cluster, because an operator manages a
// whole cluster. The worker's first test file starts the cluster, and tests find it through environment variables.
const { TEST_CLUSTERS: folder = '', VITEST_POOL_ID: worker = '1' } = process.env;
const name = `test-api-${worker}`;
const file = join(folder, name);
// Create the cluster's registration file before starting the cluster. The teardown stops every registered cluster,
// including one whose start failed.
appendFileSync(file, '');
if (statSync(file).size === 0) writeFileSync(file, JSON.stringify(startRealCluster(name, { nodes: 3 })));
const cluster = JSON.parse(readFileSync(file, 'utf8')) as Omit<RealCluster, 'stop'>;
process.env['TEST_CLUSTER'] = cluster.name;
process.env['TEST_KUBECONFIG'] = cluster.kubeconfig;
process.env['TEST_KUBECTL'] = cluster.kubectl;
process.env['TEST_AUDIT_LOG'] = cluster.auditLog;
process.env['TEST_OPERATOR_KUBECONFIG'] = cluster.operatorKubeconfig;
