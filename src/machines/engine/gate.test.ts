import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../test/support/render-context.ts';
import { Builtin, type ResourceType } from '../../kube/object.ts';
import { optionalResource } from '../resources/optional-resource.ts';
import { withPrecondition, withReport, withVariant } from '../resources/refinement.ts';
import { applyGates, listDelays, observeResource, targetOf, withGates } from './gate.ts';
import type { Action, Gate, ManagedResource, ResourceObservation } from './managed-resource.ts';

const scope = createRenderContext();
const patch = (type: ResourceType): Action => ({ verb: 'patch', type, ref: { name: 'api' }, patch: {}, why: 'a test' });
const involvedObject = { kind: 'Deployment', name: 'api' };
const idle: ResourceObservation = {
  health: 'ready',
  completed: true,
  reason: 'Ready',
  message: 'ready',
  involvedObject,
};
const pending: ResourceObservation = { ...idle, action: patch(Builtin.Deployment) };
const resource: ManagedResource<unknown> = {
  id: 'api',
  type: Builtin.Deployment,
  verb: 'apply',
  retain: false,
  name: () => 'api',
  observe: () => pending,
};

const open: Gate<unknown> = { name: 'open', until: () => undefined };
const closed = (name: string): Gate<unknown> => ({ name, until: () => ({ message: `waits for ${name}` }) });
const check: Gate<unknown> = { name: 'check', check: () => ({ wait: { health: 'blocked', message: 'refused' } }) };
const evaluate = (gates: readonly Gate<unknown>[], observation: ResourceObservation) =>
  applyGates(gates, targetOf(scope, resource), observation);

describe('applyGates', () => {
  it('records the first closed gate and the action that it delays', () => {
    const observation = evaluate([open, closed('first'), closed('second')], pending);
    expect(observation.action).toBeUndefined();
    expect(listDelays([{ ...targetOf(scope, resource), observation }])).toMatchObject([
      { gate: 'first', action: 'patch Deployment/api', message: 'waits for first' },
    ]);
  });

  it('changes nothing if all gates are open, or if no action is pending', () => {
    expect(evaluate([open], pending)).toEqual(pending);
    expect(evaluate([closed('first')], idle)).toEqual(idle);
  });

  it('stops tolerating a fault whose repair must wait', () => {
    expect(evaluate([closed('first')], { ...pending, isTolerated: true }).isTolerated).toBe(false);
  });

  it('holds the change for a failed check, also behind a closed gate and without an action', () => {
    expect(evaluate([closed('first'), check], pending)).toMatchObject({
      message: 'refused',
      delay: { gate: 'check', holdsChange: true, action: pending.action },
    });
    expect(evaluate([check], idle).delay).toMatchObject({ holdsChange: true, action: undefined });
  });

  it('lets a Pod be replaced while a check holds the change', () => {
    const action = patch(Builtin.Pod);
    expect(evaluate([check], { ...idle, action })).toMatchObject({ action, delay: { holdsChange: true } });
  });
});

describe('the building blocks', () => {
  const gated = withGates(resource, closed('inner'));
  const gateOf = (each: ManagedResource<unknown>) => observeResource(scope, each).delay?.gate;

  it('keep the gates of the resource that they adapt or select', () => {
    expect(
      observeResource(
        scope,
        withReport(gated, () => ({ message: 'other' })),
      ).message,
    ).toBe('waits for inner');
    expect(gateOf(optionalResource(gated, () => undefined))).toBe('inner');
    expect(gateOf(withVariant(resource, () => gated))).toBe('inner');
    expect(gateOf(withVariant(gated, () => resource))).toBeUndefined();
  });

  it('plan no action while a precondition fails', () => {
    const observation = withPrecondition(resource, 'input', () => ({ reason: 'Missing', message: '' })).observe(scope);
    expect(observation).toMatchObject({ health: 'blocked', completed: false, delay: { gate: 'input' } });
    expect(observation.action).toBeUndefined();
  });

  it('add the entries of several reports, and keep the earlier time', () => {
    const record = (inner: ManagedResource<unknown>, key: string, requeueAt: number) =>
      withReport(inner, () => ({ checkpointPatch: { entries: { [key]: '1' } }, requeueAt }));
    expect(record(record(resource, 'a', 1), 'b', 2).observe(scope)).toMatchObject({
      checkpointPatch: { entries: { a: '1', b: '1' } },
      requeueAt: 1,
    });
  });
});
