/** Simulates the monitor of a control plane. It reacts to events and has no periodic timer, so idle time costs nothing. */

import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { toKubernetesTime } from '../../../kube/time.ts';
import type { SandboxApi } from '../api/api.ts';
import { SimulatedController, type RequeueHandle } from '../controllers/controller.ts';
import { getPodPhase, isPodReady, isTerminating } from '../controllers/pods.ts';
import { recordAt, recordsAt, type JsonObject } from '../json.ts';
import { memoizeByIdentity } from '../../../kube/memoize.ts';

/** The symptoms of a fault inside OpenStack, which no Pod shows. */
export interface MonitoredFault {
  readonly fails: (check: Pick<Check, 'service' | 'name'>) => boolean;
  readonly failure: Failure;
  /** The changed Keystone object, which the monitor reports when the checks count as failed. */
  readonly drift?: { readonly service: string; readonly reason: string; readonly object: string };
  /** The fault ends when one of these Jobs of the service succeeds. */
  readonly repairedBy?: { readonly service: string; readonly jobs: readonly string[] };
}

interface Check {
  readonly service: string;
  readonly name: string;
  readonly status: string;
  readonly since: string;
}

interface Failure {
  readonly cause: string;
  readonly message: string;
}

/** Returns the names of the checks by service, as the Python modules in the annotations of a monitor Pod declare them. */
const readChecks = memoizeByIdentity((annotations: Readonly<Record<string, string>>) => {
  const checks: Record<string, string[]> = { keystone: ['login'] };
  const declarations = Object.values(annotations)
    .join('\n')
    .matchAll(/^@monitored\("(\w+)", "(\w+)"/gm);
  for (const [, service = '', name = ''] of declarations) (checks[service] ??= []).push(name);
  return checks;
});
const failedAfterMs = 60_000;
const resultKey = 'result.json';

const labelOf = ({ metadata }: KubeObject, name: string) => metadata.labels?.[`app.kubernetes.io/${name}`] ?? '';
const isApiPod = (pod: KubeObject): boolean => ['api', 'server', 'web'].includes(labelOf(pod, 'component'));
const isServing = (pod: KubeObject): boolean => isPodReady(pod) && !isTerminating(pod);

function listDrift({ drift }: MonitoredFault, since: string, now: number): object[] {
  return drift === undefined || now < Date.parse(since) + failedAfterMs ? [] : [{ ...drift, since }];
}

/** Returns a JSON document of the ConfigMap. It is empty if a user has damaged it. */
function parseDocument(text: unknown): JsonObject {
  try {
    return recordAt(JSON.parse(String(text)));
  } catch {
    return {};
  }
}

/** Writes the result ConfigMap of each ready monitor Pod. The key of its controller is the namespace. */
export class MonitorSimulator {
  readonly controller: SimulatedController;
  readonly #api: SandboxApi;
  readonly #checksPods: boolean;
  readonly #isCopy: boolean;
  /** The results of the real monitors, by the namespace and the name of their ConfigMap. */
  readonly #copiedResults = new Map<string, unknown>();
  /** The active faults, with their start times in RFC 3339 format. */
  readonly #faults = new Map<MonitoredFault, string>();

  /**
   * @param checksPods If true, the checks of a service also fail while it has no ready API Pod.
   * @param isCopy If true, each requested round repeats the findings of the real monitor.
   */
  constructor(api: SandboxApi, checksPods: boolean, isCopy: boolean) {
    this.#isCopy = isCopy;
    this.#api = api;
    this.#checksPods = checksPods;
    const reconcile = (namespace: string, queue: RequeueHandle) => this.#reconcile(namespace, queue);
    this.controller = new SimulatedController({ api, delayMs: () => 0, reconcile })
      .on(Builtin.ConfigMap, ({ object }) =>
        object.metadata.name.endsWith('-monitor-result') ? [object.metadata.namespace] : [],
      )
      .on(Builtin.Pod, ({ object, previous }) => {
        const hasRepaired = this.#repairByJob(object, previous);
        const isWatched = labelOf(object, 'component') === 'monitor' || (checksPods && isApiPod(object));
        return hasRepaired || isWatched ? [object.metadata.namespace] : [];
      });
  }

  /** Starts a fault in all clouds. Returns a function that ends it. */
  inject(fault: MonitoredFault): () => void {
    const refresh = (): void => {
      for (const { metadata } of this.#api.store.list(Builtin.Namespace)) this.controller.add(metadata.name);
    };
    this.#faults.set(fault, toKubernetesTime(this.#api.clock.now()));
    refresh();
    return () => {
      this.#faults.delete(fault);
      refresh();
    };
  }

  /** Returns true if an active fault breaks what the check tests, whether or not a monitor is running. */
  isBroken(check: Pick<Check, 'service' | 'name'>): boolean {
    return this.#faults.keys().some(({ fails }) => fails(check));
  }

  /** Ends the fault that the Pod has repaired. Returns false if there is none. */
  #repairByJob(pod: KubeObject, previous: KubeObject | undefined): boolean {
    const fault = [...this.#faults.keys()].find(
      ({ repairedBy }) =>
        repairedBy?.service === labelOf(pod, 'name') && repairedBy.jobs.includes(labelOf(pod, 'component')),
    );
    if (fault === undefined) return false;
    const hasSucceeded = getPodPhase(pod) === 'Succeeded' && getPodPhase(previous ?? pod) !== 'Succeeded';
    return hasSucceeded && this.#faults.delete(fault);
  }

  #reconcile(namespace: string, queue: RequeueHandle): void {
    const pods = this.#api.list(Builtin.Pod, { namespace }).items.filter(isServing);
    for (const pod of pods.filter((each) => labelOf(each, 'component') === 'monitor')) {
      const name = `${labelOf(pod, 'instance')}-monitor-result`;
      const configMap = this.#api.find(Builtin.ConfigMap, { namespace, name });
      if (configMap === undefined) continue;
      const { [resultKey]: stored, 'settings.json': settingsText } = recordAt(configMap, 'data');
      const settings = parseDocument(settingsText);
      const text = this.#isCopy
        ? this.#repeatResult(`${namespace}/${name}`, stored, settings['round'])
        : JSON.stringify(
            this.#runChecks(pod, settings, parseDocument(stored), pods, (ms) => queue.addAfter(namespace, ms)),
          );
      if (text === stored) continue;
      const data = { ...recordAt(configMap, 'data'), [resultKey]: text };
      this.#api.update(Builtin.ConfigMap, { namespace, name }, (live) => ({ ...live, data }), { manager: 'monitor' });
    }
  }

  /** Returns the original result when no round is requested, so that a plan shows no change of the ConfigMap. */
  #repeatResult(key: string, stored: unknown, round: unknown): unknown {
    if (!this.#copiedResults.has(key)) this.#copiedResults.set(key, stored);
    const original = this.#copiedResults.get(key);
    return round === undefined ? original : JSON.stringify({ ...parseDocument(original), round });
  }

  #runChecks(
    monitor: KubeObject,
    settings: JsonObject,
    last: JsonObject,
    pods: readonly KubeObject[],
    requeue: (ms: number) => void,
  ) {
    const [now, previous] = [this.#api.clock.now(), recordsAt(last, 'checks')];
    const services = recordsAt(settings, 'services').map(({ name, type }) => ({ service: String(name), type }));
    const checksByService = readChecks(monitor.metadata.annotations ?? {});
    const checks = services.flatMap(({ service, type }) =>
      [...(checksByService[service] ?? []), ...(type ? ['catalog'] : [])].map((check) =>
        this.#runCheck({ service, name: check }, pods, previous),
      ),
    );
    for (const { status, since } of checks) if (status === 'Failing') requeue(Date.parse(since) + failedAfterMs - now);
    for (const since of this.#faults.values()) {
      const remainingMs = Date.parse(since) + failedAfterMs - now;
      if (remainingMs > 0) requeue(remainingMs);
    }
    return { checks, drift: [...this.#faults].flatMap((fault) => listDrift(...fault, now)), round: settings['round'] };
  }

  #runCheck(
    check: Pick<Check, 'service' | 'name'>,
    pods: readonly KubeObject[],
    previous: readonly JsonObject[],
  ): Check {
    const now = this.#api.clock.now();
    const isDown = this.#checksPods && !pods.some((pod) => isApiPod(pod) && labelOf(pod, 'name') === check.service);
    const failure =
      isDown && check.name !== 'catalog'
        ? { cause: 'Unreachable', message: 'The API does not accept connections' }
        : this.#faults.keys().find(({ fails }) => fails(check))?.failure;
    const last = previous.find(({ service, name }) => service === check.service && name === check.name);
    const isSameOutcome = last !== undefined && (last['status'] === 'Passed') === (failure === undefined);
    const since = isSameOutcome ? String(last['since']) : toKubernetesTime(now);
    if (failure === undefined) return { ...check, status: 'Passed', since };
    return { ...check, status: now < Date.parse(since) + failedAfterMs ? 'Failing' : 'Failed', since, ...failure };
  }
}
