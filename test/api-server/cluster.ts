import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startRealCluster, type RealCluster } from '../support/real-cluster.ts';
import { clusterOf } from './setup.ts';

/** Before each file: tells its tests where the cluster of this worker is, by environment variables; the first one starts it. */
const { TEST_CLUSTERS: folder = '', VITEST_POOL_ID: worker = '1' } = process.env;
const file = join(folder, worker);
if (!existsSync(file)) writeFileSync(file, JSON.stringify(startRealCluster(clusterOf(worker), { nodes: 3 })));
const cluster = JSON.parse(readFileSync(file, 'utf8')) as Omit<RealCluster, 'stop'>;
process.env['TEST_CLUSTER'] = cluster.name;
process.env['TEST_KUBECONFIG'] = cluster.kubeconfig;
process.env['TEST_KUBECTL'] = cluster.kubectl;
process.env['TEST_AUDIT_LOG'] = cluster.auditLog;
process.env['TEST_OPERATOR_KUBECONFIG'] = cluster.operatorKubeconfig;
