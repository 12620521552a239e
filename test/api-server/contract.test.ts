// The tests check only Kubernetes itself.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { NORMALIZATION_RULES } from '../sandbox-conformance/normalize.ts';
import { conformanceSuites } from '../sandbox-conformance/scenarios/index.ts';
import { checkConformance, withConformanceSetup } from '../sandbox-conformance/suite.ts';
import { connectToRealApiServer } from '../sandbox-conformance/real-target.ts';
import { readTranscript } from '../sandbox-conformance/transcript.ts';
import { testClusterEnv } from './operator.ts';
import { kubectl } from './kubectl.ts';

/**
 * A connection to a real API server. These tests check that the server still matches the recorded transcripts. The
 * sandbox (the simulated cluster) is tested against the same transcripts.
 */
const target = connectToRealApiServer(testClusterEnv('KUBECONFIG'));

// The scenarios create custom resources in namespaces that are not enabled.
beforeAll(async () => {
  kubectl('delete', 'validatingadmissionpolicybinding', 'openstack-operator-enabled-namespaces');
  await vi.waitFor(() => kubectl('create', '--dry-run=server', '-f', 'samples/memcached.yaml'), { timeout: 120_000 });
});
afterAll(() => void kubectl('apply', '-f', 'config/policy/account.yaml'));
afterAll(() => target.close());

it('returns the same responses as the recorded transcripts', async () => {
  await withConformanceSetup(target, async () => {
    for (const subject of conformanceSuites) {
      const { failures, requests } = await checkConformance(target, subject, readTranscript(subject.name), false);
      console.log(`${subject.name}: ${requests} requests, ${failures.length} differences`);
      expect(failures.slice(0, 20), subject.name).toEqual([]);
    }
  });
  console.log(`not compared: ${NORMALIZATION_RULES.map(([description]) => description).join('; ')}`);
});
