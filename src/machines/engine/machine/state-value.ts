/** The name of the region that contains the provisioning steps, Paused and Deleting. Every machine has it. */
export const PROVISIONING = 'Provisioning';

/**
 * The XState state value of a machine, with one entry for each parallel region. Examples:
 * `{ Provisioning: 'Ready', Upgrade: 'Idle' }` and `{ Provisioning: { Deleting: 'Stopped' } }`.
 */
export type MachineValue = Readonly<Record<string, string | Readonly<Record<string, string>>>>;

/**
 * The stored state of a resource's machine. `version` identifies the machine definition (the kind's plan) that produced
 * the state.
 */
export interface PersistedState {
  readonly version: number;
  readonly value: MachineValue;
}

/** Returns the state value for a provisioning state such as `Deleting.Stopped`. Other regions are taken from `base`. */
export function toMachineValue(state: string, base: MachineValue = {}): MachineValue {
  const [name = '', nested] = state.split('.');
  return { ...base, [PROVISIONING]: nested === undefined ? name : { [name]: nested } };
}

/** Returns true for the provisioning states that follow the first deployment: Ready, Progressing and Degraded. */
export function isOperatingState(state: string | undefined): boolean {
  return state === 'Ready' || state === 'Progressing' || state === 'Degraded';
}

/** Returns the provisioning state, such as `Deleting.Stopped`. Returns undefined if `value` is not a state value. */
export function provisioningState(value: unknown): string | undefined {
  const region = isObject(value) ? value[PROVISIONING] : undefined;
  if (typeof region === 'string') return region;
  const [name, nested] = (isObject(region) ? Object.entries(region)[0] : undefined) ?? [];
  return typeof nested === 'string' ? `${name}.${nested}` : undefined;
}

/** Returns the state of each workflow as a path, such as `Upgrade.Migrating`. */
export function workflowStates(value: MachineValue): string[] {
  return Object.entries(value).flatMap(([region, state]) =>
    region !== PROVISIONING && typeof state === 'string' ? [`${region}.${state}`] : [],
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
