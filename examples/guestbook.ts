/**
 * An operator for a web application with a database schema. See
 * docs/tutorials/build-an-operator.md.
 */
import {
  defineKind,
  defineOperator,
  defineWorkflow,
  deploymentResource,
  generatedSecret,
  jobResource,
  listComponentPods,
  optionalResource,
  passwordGenerator,
  restrictedPodSpec,
  z,
  type RenderContext,
  Builtin,
} from 'openstack-operator';

// The API group is also the prefix of the annotations and the finalizer, such as `guestbook.example.com/paused`.
const operator = defineOperator({
  name: 'guestbook-operator',
  application: 'Guestbook',
  group: 'guestbook.example.com',
  version: 'v1',
  // The operator runs only images with this prefix.
  settings: { imagePrefix: 'registry.example.com' },
});

// The CRD is generated from this schema. Every number, string and list needs limits.
const spec = z.strictObject({
  version: z.int().min(1).max(99).default(1).describe('Version of the application.'),
  deletionPolicy: z.enum(['Retain', 'Delete']).default('Retain').describe('Whether deletion keeps the password.'),
});
type Spec = z.output<typeof spec>;

// All functions below are pure. They get the custom resource and the cached objects from this scope.
type Scope = RenderContext<Spec>;

const image = ({ settings, cr }: Scope) => `${settings.imagePrefix}/guestbook:${cr.spec.version}`;
const container = (name: string, scope: Scope) => ({ name, image: image(scope), user: 1, command: [name], mounts: [] });

const isServerStopped = (scope: Scope): boolean =>
  scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name: `${scope.name}-server` }) === undefined &&
  listComponentPods(scope, 'server').length === 0;

// The checkpoint records the inputs of the last successful run of each Job. If there is no record, the migration must
// run again, which requires an upgrade only if a server exists.
function isSchemaOutdated(scope: Scope): boolean {
  const migrated = scope.checkpoint.jobs['migrate']?.['image'];
  return migrated === undefined ? !isServerStopped(scope) : migrated !== image(scope);
}

// Each managed resource is one Kubernetes object, named `<custom resource>-<id>`.
const password = generatedSecret<Spec>({ id: 'password', keys: { password: passwordGenerator(32) } });

// The Job runs once for each value of its inputs.
const migrate = jobResource<Spec>({
  id: 'migrate',
  container: (scope) => container('migrate', scope),
  inputs: (scope) => ({ image: image(scope) }),
});

const wait = { reason: 'Upgrading', message: 'The server must be stopped for the migration' };

// A workflow is an operation on a running resource. Each reconcile starts in the first state and follows the
// transitions whose guards are true. The workflow returns to Idle when `schema outdated` becomes false.
const upgrade = defineWorkflow({
  name: 'Upgrade',
  description: 'Migrates the schema while the server is stopped.',
  activity: 'Upgrading',
  guards: { 'schema outdated': isSchemaOutdated, 'server stopped': isServerStopped },
  states: {
    Idle: { description: 'The schema is current.', transitions: [{ guard: 'schema outdated', target: 'Stopping' }] },
    Stopping: {
      description: 'The server stops.',
      transitions: [{ guard: 'server stopped', target: 'Migrating' }],
    },
    // During an upgrade, the Job starts only in the states that run it.
    Migrating: { description: 'The migration Job runs.', runs: [migrate] },
  },
});

// The operator deletes the Deployment during an upgrade, and creates it again afterwards.
const pod = (scope: Scope) => restrictedPodSpec(scope, container('serve', scope));
const server = optionalResource(deploymentResource<Spec>({ id: 'server', replicas: () => 1, image, pod }), (scope) =>
  scope.workflowState(upgrade) === 'Idle' ? undefined : wait,
);

export const guestbook = defineKind(
  { operator, kind: 'Guestbook', plural: 'guestbooks', description: 'A web application with a database schema.', spec },
  {
    // The version of the state machine. Increment it when the meaning of a state changes.
    version: 1,
    // This Secret holds a copy of the checkpoint, so that a lost status does not repeat the migration.
    checkpointSecret: 'password',
    workflows: [upgrade],
    // Each step becomes a state, a status condition and an actor. A step starts when the previous steps are complete.
    steps: {
      Migrated: {
        actor: 'migrate',
        description: 'The schema exists.',
        completeWhen: 'Job succeeded',
        resources: [password, migrate],
      },
      // A `sticky` step also manages its existing objects while an earlier step is incomplete. The operator can
      // therefore stop the server while the migration is waiting.
      Deployed: {
        actor: 'deploy',
        description: 'The server runs.',
        completeWhen: 'Pods ready',
        order: 'sticky',
        resources: [server],
      },
    },
  },
);
