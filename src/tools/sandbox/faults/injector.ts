import { baseFaults } from './catalog.ts';
import { listComponentNames } from './components.ts';
import type { RequestEffect, RequestType, WatchEventEffect } from './connection-faults.ts';
import {
  type FaultName,
  type SandboxFaultSpec,
  defaultRequestFaultRate,
  parseFaultSpec,
  faultTargetPlaceholder,
} from './fault-spec.ts';
import { formatNames, type FaultControls, type Repair } from './fault.ts';
import { toComponentTarget } from './pod-faults.ts';

/** Injects faults into a simulated cluster by their specifications, such as `pod-crash:api`, and clears them. */
export class SandboxFaultInjector {
  readonly #cluster: FaultControls;
  readonly #active = new Map<string, { readonly spec: SandboxFaultSpec; readonly stop: Repair }>();

  constructor(cluster: FaultControls) {
    this.#cluster = cluster;
  }

  /** The specifications of the active faults, as passed to `inject`. */
  get list(): readonly string[] {
    return [...this.#active.keys()];
  }

  /** One warning for each active fault whose target component does not exist. Such a fault has no effect. */
  get warnings(): readonly string[] {
    const components = listComponentNames(this.#cluster.api);
    const names = formatNames(new Set(components.map((aliases) => aliases.at(-1) ?? '')));
    return [...this.#active].flatMap(([text, { spec }]) =>
      faultTargetPlaceholder(spec.name) !== 'COMPONENT' ||
      components.some((aliases) => aliases.includes(spec.target ?? ''))
        ? []
        : [
            `The fault ${text} has no effect yet because no component is named '${spec.target}'. Existing components: ${names}`,
          ],
    );
  }

  /** Starts a fault. Does nothing if a fault with the same specification is already active. */
  inject(text: string): void {
    if (this.#active.has(text)) return;
    const spec = parseFaultSpec(text);
    this.#active.set(text, { spec, stop: this.#start(spec) });
  }

  /** Stops the given fault, or all faults if `text` is omitted. Returns true if any fault was stopped. */
  clear(text?: string): boolean {
    const matching = [...this.#active].filter(([name]) => text === undefined || name === text);
    for (const [name, { stop }] of matching) {
      this.#active.delete(name);
      stop();
    }
    return matching.length > 0;
  }

  /** Selects the fault, if any, for one request of the operator. Each active fault occurs at its rate. */
  pickRequestFault(request: RequestType): { readonly name: FaultName; readonly effect: RequestEffect } | undefined {
    for (const { spec } of this.#active.values()) {
      const fault = baseFaults[spec.name];
      if (fault.appliesTo !== 'request' || !fault.requests.includes(request)) continue;
      if (this.#cluster.api.random.fraction() < Number(spec.target ?? defaultRequestFaultRate))
        return { name: spec.name, effect: fault.effect };
    }
    return undefined;
  }

  /** Returns true if an active fault has this effect on the operator's watches. */
  hasWatchEffect(type: WatchEventEffect['type']): boolean {
    return this.#active.values().some(({ spec }) => {
      const fault = baseFaults[spec.name];
      return fault.appliesTo === 'watch event' && fault.effect.type === type;
    });
  }

  #start({ name, target = '', times }: SandboxFaultSpec): Repair {
    const fault = baseFaults[name];
    // The HTTP server applies the faults of requests and watches while they are active.
    if ('effect' in fault) return () => {};
    if (fault.appliesTo !== 'Pods') return fault.inject(this.#cluster, target);
    return fault.inject(this.#cluster, toComponentTarget(fault, target, name === 'job-fail' ? times : undefined));
  }
}
