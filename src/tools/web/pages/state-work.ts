/** Describes the effects and the holds that a state declares, for the inspector next to a state diagram. */

import type { KindDefinition } from '../../../machines/engine/kind.ts';
import type { ManagedResource, ManagedResourceVerb } from '../../../machines/engine/managed-resource.ts';
import { isOperatingState } from '../../../machines/engine/machine/state-value.ts';
import type { StateMachineGraph } from '../../diagram/graph.ts';
import { follow } from '../../diagram/visible-nodes.ts';
import { html, type Html } from '../../markup/html.ts';

const verbLabels: Readonly<Record<ManagedResourceVerb, string>> = {
  generate: 'Generates',
  require: 'Requires',
  apply: 'Applies',
  run: 'Runs',
  claim: 'Claims',
};

function findWorkflowState({ plan }: KindDefinition, id: string) {
  const [workflow, state = ''] = id.split('.');
  return plan.workflows?.find(({ name }) => name === workflow)?.states[state];
}

/** Returns the declared resources of a provisioning step or of a workflow state. Other states have none. */
export function listStateResources(kind: KindDefinition, id: string): readonly ManagedResource<unknown>[] {
  const { runs = [] } = findWorkflowState(kind, id) ?? {};
  return kind.plan.steps[id]?.resources ?? kind.managedResources.filter((resource) => runs.includes(resource.id));
}

/** Renders the Effects and Holds sections of the step or state `id`, without the resource IDs in `unused`. */
export function renderStateWork(
  kind: KindDefinition,
  graph: StateMachineGraph,
  id: string,
  unused: readonly string[] = [],
): Html {
  const used = listStateResources(kind, id).filter((resource) => !unused.includes(resource.id));
  const byVerb = Map.groupBy(used, ({ verb }) => verb);
  const effects = isOperatingState(id)
    ? ['Keeps the objects of all steps up to date, and reverts manual changes']
    : [...byVerb].map(([verb, resources]) => html`${verbLabels[verb]} ${renderResources(resources)}`);
  return html`${renderSection('Effects', effects)}${renderSection('Holds', listHolds(kind, graph, id, unused))}`;
}

function listHolds(
  kind: KindDefinition,
  graph: StateMachineGraph,
  id: string,
  unused: readonly string[],
): (Html | string)[] {
  if (id === 'Paused') return ['Holds all changes'];
  const [step, state] = [kind.plan.steps[id], findWorkflowState(kind, id)];
  const { lock } = step ?? state ?? {};
  const dependencies = (step?.dependsOn ?? []).flatMap((name) => kind.plan.dependencies?.[name]?.kind ?? []);
  const resourcesOf = (states: Set<string>) => [...states].flatMap((each) => listStateResources(kind, each));
  const reached = resourcesOf(follow(graph, id, 'to', 'from'));
  const later = [...new Set(resourcesOf(follow(graph, id, 'from', 'to')))].filter(
    (each) => !reached.includes(each) && !unused.includes(each.id),
  );
  const isWorking = graph.nodes.some((node) => node.id === id && node.category === 'planned');
  return [
    dependencies.length > 0 &&
      `Creates objects only while the dependencies in use are Ready: ${dependencies.join(', ')}`,
    lock !== undefined && `Takes the ${lock.lock.kind} lock for ${lock.mode}`,
    ...(state?.gates ?? []).flatMap(({ name, delays }) => (delays ? `Holds ${delays} at the gate ${name}` : [])),
    isWorking && later.length > 0 && html`Leaves for later states: ${renderResources(later)}`,
  ].filter((hold) => hold !== false);
}

const maxListedResources = 3;

function renderResources(resources: readonly ManagedResource<unknown>[]): Html {
  const names = resources.map(({ id, type: { kind } }) => (id === kind.toLowerCase() ? kind : `${kind} ${id}`));
  const tags = names.map((name) => html`<span class="tag">${name}</span> `);
  const rest = tags.slice(maxListedResources);
  return html`${tags.slice(0, maxListedResources)}${
    rest.length > 0 &&
    html`<details>
      <summary>${rest.length} more</summary>
      ${rest}
    </details>`
  }`;
}

/** Renders a list with a heading, or nothing if the list is empty. Its CSS class is the title in lowercase. */
export function renderSection(title: string, items: readonly (Html | string)[]): Html | '' {
  if (items.length === 0) return '';
  return html`<div>
    <h3>${title}</h3>
    <ul class="${title.toLowerCase()}">
      ${items.map((item) => html`<li>${item}</li>`)}
    </ul>
  </div>`;
}
