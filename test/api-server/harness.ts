import { isApiError } from '../../src/kube/errors.ts';
import { Builtin } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { statusMessageIntervalMs } from '../../src/runtime/controller/status-rate-limiter.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import type { ScenarioHarness, PodFaultSpec } from '../scenarios/harness.ts';
import type { ScenarioSelection } from '../scenarios/selection.ts';
import { byTier } from '../support/tier.ts';
import { kubectl } from './kubectl.ts';
import { isWriteRequest, OperatorProcess, testClusterEnv, readOperatorRequests } from './operator.ts';
import { MANAGED_BY, ENABLED_LABEL } from '../../src/machines/openstack/operator.ts';
import { passWith } from '../../src/tools/sandbox/nodes/behavior.ts';

const sleepSeconds = (count: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, count * 1000));

/**
 * Selects the shared scenarios to run on the real API server. The `gate` test tier runs a sample, and the `nightly`
 * tier runs all. The sandbox always runs all scenarios.
 */
export const scenarioSelection = byTier<ScenarioSelection>({ gate: 'sample', nightly: 'all' });

const kindsByResource = new Map(
  [...Object.values(Builtin), ...kinds.map(({ type }) => type)].map(({ plural, kind }) => [plural, kind]),
);

let namespaceCount = 0;

/** Starts the operator as a local process and returns a harness that runs scenarios on the real API server. */
export async function startApiServerHarness(
  operator = new OperatorProcess(),
): Promise<ScenarioHarness & { operator: OperatorProcess; end(): Promise<void> }> {
  const client = new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig: testClusterEnv('KUBECONFIG') }), {
    fieldManager: MANAGED_BY,
    clock,
  });
  await operator.start();
  const annotatePod = async (namespace: string, name: string, annotations: object): Promise<void> => {
    try {
      await client.mergePatch(Builtin.Pod, { namespace, name }, { metadata: { annotations } });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  };
  const waitFor: ScenarioHarness['waitFor'] = async (description, namespace, predicate, timeoutSeconds = 120) => {
    const deadline = clock.monotonic() + timeoutSeconds * 1000;
    while (!(await predicate())) {
      if (clock.monotonic() > deadline)
        throw new Error(
          `${description}: not within ${timeoutSeconds} s\n${describeNamespace(namespace)}\n${operator.output}`,
        );
      await sleepSeconds(0.2);
    }
  };
  return {
    client,
    operator,
    clock,
    createNamespace: async (name = `scene-${process.pid}-${(namespaceCount += 1)}`) => {
      const labels = { [ENABLED_LABEL]: 'true', 'pod-security.kubernetes.io/enforce': 'restricted' };
      // These annotations set the termination messages of the `cell-setup` and `deregister-hosts` Jobs. The simulated
      // nodes run no containers, so nothing else writes those messages.
      const annotations = {
        'cell-setup.sim/message': passWith({ uuid: '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77' }).terminationMessage,
        'deregister-hosts.sim/message': passWith({ hosts: {} }).terminationMessage,
      };
      await client.create(Builtin.Namespace, {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name, labels, annotations },
      });
      // The API server rejects Pods until kube-controller-manager has created the default ServiceAccount.
      for (;;) {
        try {
          await client.get(Builtin.ServiceAccount, { namespace: name, name: 'default' });
          return name;
        } catch (error) {
          if (!isApiError(error, 'NotFound')) throw error;
          await sleepSeconds(0.05);
        }
      }
    },
    waitFor,
    sleep: sleepSeconds,
    settle: (namespace) =>
      waitFor('the operator is idle', namespace, async () => {
        if (!(await operator.isIdle())) return false;
        const writesBefore = listWrites(namespace).length;
        // Wait for deferred writes. The operator delays some status updates by up to `statusMessageIntervalMs`.
        await sleepSeconds(statusMessageIntervalMs / 1000);
        return (await operator.isIdle()) && listWrites(namespace).length === writesBefore;
      }),
    fault: async (namespace, component, fault) => {
      const annotations = faultAnnotations(component, fault);
      await client.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { annotations } });
      if (fault !== undefined && fault.neverReady !== true) return;
      // A Pod copies the annotations when it is created. As in the sandbox, these two changes also affect existing Pods.
      const change = fault ? { 'sim/never-ready': 'true' } : { 'sim/hang': null, 'sim/never-ready': null };
      const labelSelector = `app.kubernetes.io/component=${component}`;
      const { items } = await client.list(Builtin.Pod, { namespace, labelSelector });
      await Promise.all(items.map(({ metadata: { name } }) => annotatePod(namespace, name, change)));
    },
    writes: async (namespace) => listWrites(namespace),
    logsAndMetrics: async () => [operator.output, await (await fetch(`${operator.url}/metrics`)).text()],
    crashOperator: async () => {
      await operator.kill();
      await operator.start();
    },
    removeOperator: async () => {
      await operator.stop();
      kubectl('delete', '-k', 'config/', '--ignore-not-found');
    },
    installOperator: async () => {
      kubectl('apply', '-k', 'config/');
      // The test runs the operator as a local process, so its Deployment is not needed.
      kubectl('-n', 'openstack-operator', 'delete', 'deployment', 'openstack-operator', '--wait=true');
      await operator.start();
    },
    end: async () => {
      await operator.stop();
      await client.close();
    },
  };
}

function listWrites(namespace: string): string[] {
  return readOperatorRequests()
    .filter((request) => request.namespace === namespace && isWriteRequest(request))
    .map(({ verb, resource, name }) => `${verb} ${kindsByResource.get(resource) ?? resource}/${name}`);
}

/**
 * Returns the namespace annotations for a Pod fault. The simulated nodes read them and inject the fault. Null removes
 * an annotation.
 */
function faultAnnotations(component: string, fault: PodFaultSpec | undefined): Record<string, string | null> {
  const annotationKey = (setting: string): string => `${component}.sim/${setting}`;
  return {
    [annotationKey('fail')]: fault?.fail === undefined ? null : 'true',
    [annotationKey('exit-code')]: fault?.fail === undefined ? null : String(fault.fail.exitCode),
    [annotationKey('log')]: fault?.fail?.log ?? null,
    [annotationKey('hang')]: fault?.hang === true ? 'true' : null,
    [annotationKey('never-ready')]: fault?.neverReady === true ? 'true' : null,
  };
}

function describeNamespace(namespace: string): string {
  const tryKubectl = (...args: string[]): string => {
    try {
      return kubectl('-n', namespace, ...args);
    } catch (error) {
      return String(error);
    }
  };
  return [tryKubectl('get', 'all,pvc,openstack'), tryKubectl('describe', 'openstack'), tryKubectl('get', 'events')]
    .join('\n')
    .slice(0, 20_000);
}
