import { blockerCategories } from '../machines/engine/status/blocker-category.ts';

type Schema = Record<string, unknown>;
type Properties = Record<string, Schema>;

// The bounds are far above what the operator writes. They limit other clients that are allowed to update a status.
const MAX_NAME_LENGTH = 1024;
const MAX_MESSAGE_LENGTH = 32_768;
/** The inputs of a Job can include a list of nodes. */
const MAX_JOB_INPUT_LENGTH = 65_536;

const string = (maxLength: number): Schema => ({ type: 'string', maxLength });
const text = (maxLength: number, description: string): Schema => ({ ...string(maxLength), description });
const integer = (description: string, format = 'int32'): Schema => ({ type: 'integer', format, description });
const map = (values: Schema): Schema => ({ type: 'object', maxProperties: 256, additionalProperties: values });
const object = (properties: Properties): Schema => ({ type: 'object', properties });
const internal = (schema: Schema, description: string): Schema => ({
  ...schema,
  description: `Internal. ${description}`,
});

const condition = {
  type: 'object',
  required: ['lastTransitionTime', 'message', 'reason', 'status', 'type'],
  properties: {
    type: text(316, 'Type of the condition, such as Ready, Available or Stalled.'),
    status: {
      type: 'string',
      enum: ['True', 'False', 'Unknown'],
      description: 'Status of the condition: True, False or Unknown.',
    },
    reason: {
      ...text(MAX_NAME_LENGTH, 'Machine-readable reason for the status of the condition, in CamelCase.'),
      minLength: 1,
    },
    message: text(MAX_MESSAGE_LENGTH, 'Human-readable explanation of the status of the condition.'),
    lastTransitionTime: { ...text(64, 'Time at which the status of the condition last changed.'), format: 'date-time' },
    observedGeneration: { ...integer('Value of metadata.generation when the condition was set.', 'int64'), minimum: 0 },
  },
};

const cause = object({
  kind: text(MAX_NAME_LENGTH, 'Kind of the Kubernetes object that prevents this custom resource from being Ready.'),
  name: text(MAX_NAME_LENGTH, 'Name of the Kubernetes object that prevents this custom resource from being Ready.'),
  reason: text(MAX_NAME_LENGTH, 'Machine-readable reason why this resource is not Ready, such as JobFailed.'),
  since: text(64, 'Time at which the reported problem began to block this custom resource, in RFC 3339 format.'),
  needs: {
    type: 'string',
    enum: [...blockerCategories],
    description:
      'Indicates what must happen before reconciliation can continue. Wait: an operation is in progress. Dependency: another custom resource must change first. Retry: an operation failed and is retried automatically. UserAction: an administrator must intervene.',
  },
});

const outage = object({
  startTime: text(64, 'Time at which the outage started. Omitted if the start time is unknown.'),
  endTime: text(64, 'Time at which the outage ended. Omitted while the outage is ongoing.'),
  kind: text(MAX_NAME_LENGTH, 'Kind of the object that caused the outage.'),
  name: text(MAX_NAME_LENGTH, 'Name of the object that caused the outage.'),
  reason: text(MAX_NAME_LENGTH, 'Machine-readable reason for the outage, in CamelCase.'),
  message: text(MAX_MESSAGE_LENGTH, 'Human-readable explanation of the outage.'),
  count: integer(
    'Number of outages that this entry represents. Outages that the same object causes again within 10 minutes are merged into one entry.',
  ),
  remainedAvailable: {
    type: 'boolean',
    description: 'Whether the service continued to serve requests throughout the outage.',
  },
});

const attempt = object({
  key: internal(
    string(MAX_JOB_INPUT_LENGTH),
    'Inputs of the Job that failed. The failure count restarts when they change.',
  ),
  failures: integer('Internal. Number of times that the Job has failed since its image or configuration last changed.'),
});

const checkpoint = object({
  owner: internal(
    string(MAX_NAME_LENGTH),
    'UID of the custom resource for which this checkpoint (the record of completed work) was last written.',
  ),
  dataID: internal(
    string(MAX_NAME_LENGTH),
    'Identifier of the stored data that this custom resource uses. Used to detect a replaced volume.',
  ),
  release: internal(
    string(MAX_NAME_LENGTH),
    'OpenStack release that the operator has recorded for this custom resource.',
  ),
  jobs: internal(
    map(map(string(MAX_JOB_INPUT_LENGTH))),
    'Inputs with which each Job last succeeded. A Job reruns when its inputs change.',
  ),
  completed: internal(
    map(string(MAX_NAME_LENGTH)),
    'Workloads and child resources that have completed a rollout, with the image of each workload.',
  ),
  digests: internal(
    map(string(MAX_NAME_LENGTH)),
    'Digests of the generated Secret values. Used to detect lost or modified values.',
  ),
  volumes: internal(
    map(string(MAX_NAME_LENGTH)),
    'UID of each PersistentVolumeClaim. Used to detect replaced volumes.',
  ),
  jobOutputs: internal(
    map(string(MAX_MESSAGE_LENGTH)),
    'Results of completed Jobs, and the software versions that have written to each volume.',
  ),
  handledRequests: internal(
    map(string(MAX_MESSAGE_LENGTH)),
    'Last processed value of each annotation that requests an action, such as a password rotation.',
  ),
});

const transition = object({
  at: internal(string(MAX_NAME_LENGTH), 'Time of the state transition.'),
  from: internal(string(MAX_NAME_LENGTH), 'State before the transition.'),
  to: internal(string(MAX_NAME_LENGTH), 'State after the transition.'),
  why: internal(string(MAX_MESSAGE_LENGTH), 'Cause of the state transition.'),
});

const machine = object({
  version: integer('Internal. Version of the state machine definition that wrote this status.'),
  state: internal(string(MAX_NAME_LENGTH), 'Current state of the state machine.'),
  since: internal(string(MAX_NAME_LENGTH), 'Time at which the state machine entered its current state.'),
  servingSince: internal(
    string(MAX_NAME_LENGTH),
    'Time since which the service has been available without interruption.',
  ),
  retryAt: internal(string(MAX_NAME_LENGTH), 'Time at which the operator retries the failed step.'),
  attempts: internal(map(attempt), 'Failed attempts of each Job. Used to calculate the retry delay.'),
  checkpoint: internal(
    checkpoint,
    'Record of completed work, which prevents Jobs such as database migrations from running twice.',
  ),
  signature: internal(
    string(MAX_NAME_LENGTH),
    'Cryptographic signature that proves that the operator, and not another client, wrote the image names in the checkpoint (the record of completed work).',
  ),
  history: internal(
    { type: 'array', maxItems: 20, items: transition },
    'Most recent transitions of the state machine.',
  ),
});

/** Returns the status schema of a CRD: the fields that all kinds share, and the fields of one kind. */
export function buildStatusSchema(kindFields: Properties): Schema {
  return {
    type: 'object',
    description: 'Observed state of the resource. Read-only: only the operator updates it.',
    // Tools that wait for a resource consider it ready if it has no status.
    default: { observedGeneration: -1 },
    properties: {
      conditions: {
        type: 'array',
        description:
          'Conditions that describe the current state of the resource, such as Ready, Available and Stalled.',
        maxItems: 32,
        'x-kubernetes-list-type': 'map',
        'x-kubernetes-list-map-keys': ['type'],
        items: condition,
      },
      observedGeneration: integer(
        'Most recent metadata.generation that the operator has reconciled. The value is -1 before the first reconciliation.',
        'int64',
      ),
      state: text(
        MAX_NAME_LENGTH,
        'Current state of the state machine that reconciles this resource, such as Pending, Ready or Degraded.',
      ),
      waitingFor: text(
        MAX_MESSAGE_LENGTH,
        'Message that describes the first problem or pending operation that prevents the resource from being Ready.',
      ),
      cause: {
        ...cause,
        description:
          'Identifies the Kubernetes object that prevents this custom resource from being Ready, and the reason. This is the machine-readable form of status.waitingFor.',
      },
      outages: {
        type: 'array',
        maxItems: 20,
        description:
          'Recent outages, oldest first. An outage is a period in which a previously Ready custom resource was not Ready. An entry without endTime is ongoing.',
        items: outage,
      },
      ...kindFields,
      machine: internal(
        machine,
        'Persisted state of the state machine. If this field is removed, the operator reconstructs it.',
      ),
    },
  };
}
