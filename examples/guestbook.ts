import * as z from 'zod';
import { defineKind } from '../src/machines/engine/kind.ts';
import type { RenderContext } from '../src/machines/engine/render-context.ts';
import { defineWorkflow } from '../src/machines/engine/workflow.ts';
import { jobResource } from '../src/machines/resources/jobs/job.ts';
import { optionalResource } from '../src/machines/resources/optional-resource.ts';
import { restrictedPodSpec } from '../src/machines/resources/pods/pod-spec.ts';
import { listComponentPods } from '../src/machines/resources/pods/pods.ts';
import { generatedSecret, passwordGenerator } from '../src/machines/resources/data/secret.ts';
import { deploymentResource } from '../src/machines/resources/workloads/workload.ts';
import { defineOperator } from '../src/machines/engine/operator-definition.ts';

const operator = defineOperator({
  name: 'guestbook-operator',
  application: 'Guestbook',
  group: 'guestbook.example.com',
  version: 'v1',
  settings: { imagePrefix: 'registry.example.com' },
});
const spec = z.strictObject({
  version: z.int().min(1).max(99).default(1).describe('Version of the application.'),
  deletionPolicy: z.enum(['Retain', 'Delete']).default('Retain').describe('Whether deletion keeps the password.'),
});
type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;
const image = ({ settings, cr }: Scope) => `${settings.imagePrefix}/guestbook:${cr.spec.version}`;
const container = (name: string, scope: Scope) => ({ name, image: image(scope), user: 1, command: [name], mounts: [] });

const upgrade = defineWorkflow({
  name: 'Upgrade',
  description: 'Migrates the schema while the server is stopped.',
  activity: 'Upgrading',
  guards: {
    'schema outdated': (scope: Scope) => (scope.checkpoint.jobs['migrate']?.['image'] ?? image(scope)) !== image(scope),
    'server stopped': (scope: Scope) => listComponentPods(scope, 'server').length === 0,
  },
  states: {
    Idle: { description: 'The schema is current.', transitions: [{ guard: 'schema outdated', target: 'Stopping' }] },
    Stopping: { description: 'The server stops.', transitions: [{ guard: 'server stopped', target: 'Migrating' }] },
    Migrating: { description: 'The migration Job runs.' },
  },
});
const wait = { reason: 'Upgrading', message: 'The server must be stopped for the migration' };
const password = generatedSecret<Spec>({ id: 'password', keys: { password: passwordGenerator(32) } });
const migrate = jobResource<Spec>({
  id: 'migrate',
  container: (scope) => container('migrate', scope),
  inputs: (scope) =>
    scope.workflowState(upgrade) === 'Stopping'
      ? { blocked: { ...wait, involvedObject: { kind: 'Deployment', name: `${scope.name}-server` } } }
      : { image: image(scope) },
});
const pod = (scope: Scope) => restrictedPodSpec(scope, container('serve', scope));
const server = optionalResource(deploymentResource<Spec>({ id: 'server', replicas: () => 1, image, pod }), (scope) =>
  scope.workflowState(upgrade) === 'Idle' ? undefined : wait,
);
export const guestbook = defineKind(
  {
    operator,
    kind: 'Guestbook',
    plural: 'guestbooks',
    description: 'A web application with a database schema.',
    spec,
  },
  {
    version: 1,
    checkpointSecret: 'password',
    workflows: [upgrade],
    steps: {
      Migrated: { description: 'The schema exists.', completeWhen: 'Job succeeded', resources: [password, migrate] },
      Deployed: { description: 'The server runs.', completeWhen: 'Pods ready', order: 'sticky', resources: [server] },
    },
  },
);
