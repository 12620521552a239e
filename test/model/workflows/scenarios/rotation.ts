import { kinds } from '../../../../src/machines/index.ts';
import type { ScenarioAction, WorkflowScenario } from '../scenario.ts';
import { Annotation } from '../../../../src/machines/openstack/operator.ts';

const annotate =
  (kind: string, annotation: keyof typeof Annotation, value: string | null): ScenarioAction =>
  (cluster) =>
    cluster.patch(kind, { metadata: { annotations: { [Annotation[annotation]]: value } } });

/** Returns an action that requests a new rotation of `target`. */
export const rotate =
  (kind: string, target: string, suffix = ''): ScenarioAction =>
  (cluster) =>
    annotate(kind, 'rotate', `${target}=${cluster.now()}${suffix}`)(cluster);

/** Runs an action while a custom resource is paused, so that the status reports the state that the action causes. */
export const whilePaused =
  (kind: string, action: ScenarioAction): ScenarioAction =>
  async (cluster) => {
    await annotate(kind, 'paused', 'true')(cluster);
    await action(cluster);
    cluster.later(annotate(kind, 'paused', null), 60_000);
  };

const kindsWith = (workflow: string): string[] =>
  kinds.flatMap(({ type, plan }) => (plan.workflows?.some(({ name }) => name === workflow) ? [type.kind] : []));

function passwordScenarios(kind: string): WorkflowScenario[] {
  const target = kind === 'RabbitMQ' ? 'password' : 'db-password';
  const common = { kind, workflow: 'PasswordRotation', actions: { cancel: annotate(kind, 'rotate', null) } };
  const whileUnready =
    (action: ScenarioAction): ScenarioAction =>
    (cluster) => {
      cluster.failPods(new RegExp(`^${cluster.cr(kind).metadata.name}-(api|server|0)`), 'pod-not-ready');
      cluster.later(action, 60_000);
    };
  return [
    {
      ...common,
      title: `rotation of ${target}`,
      start: rotate(kind, target),
      statusOnlyMutants: {
        'GeneratingPassword → RestartingPods removed': 'The changed Secret restarts the Pods in any state.',
      },
      ...(kind === 'Keystone' && { alsoDuring: { OpenStackControlPlane: {} } }),
    },
    { ...common, title: 'rotation while a Pod is not ready', start: whileUnready(rotate(kind, target)) },
    { ...common, title: 'forced rotation', start: whileUnready(rotate(kind, target, ':force')) },
  ];
}

function credentialScenarios(kind: string): WorkflowScenario[] {
  const start = rotate(kind, 'app-credential');
  const common = {
    kind,
    workflow: 'CredentialRotation',
    actions: { cancel: annotate(kind, 'rotate', null), 'rotate again': whilePaused(kind, start) },
  };
  return [
    {
      ...common,
      title: 'rotation of app-credential',
      start,
      statusOnlyMutants: {
        'Idle → Pending without its guard': 'The workflow then ends in Revoking, whose Job has already succeeded.',
      },
    },
    {
      ...common,
      title: 'rotation of app-credential while Memcached is not Ready',
      start: (cluster) => {
        cluster.failPods(/^memcached/, 'pod-not-ready');
        cluster.later(start, 60_000);
      },
    },
  ];
}

export const rotationScenarios: readonly WorkflowScenario[] = [
  ...kindsWith('PasswordRotation').flatMap(passwordScenarios),
  ...kindsWith('CredentialRotation').flatMap(credentialScenarios),
];
