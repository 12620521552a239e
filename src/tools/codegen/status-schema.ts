import * as z from 'zod';
import { memoizeByIdentity } from '../../kube/memoize.ts';
import { blockerCategories } from '../../machines/engine/status/stored-status.ts';
import { AcceptedRevision } from '../../machines/engine/status/accepted-revision.ts';
import { maxProblems, Problem } from '../../machines/engine/status/problem.ts';
import { RecorderState, Run } from '../../machines/engine/status/run.ts';

type Schema = Record<string, unknown>;
type Properties = Record<string, Schema>;

// Length limits for the strings in a status. They restrict other clients that can update a status. The operator's own
// values are far shorter.
const MAX_NAME_LENGTH = 1024;
const MAX_MESSAGE_LENGTH = 32_768;
/** The length limit for a Job input recorded in the status. It is high because an input can be a list of nodes. */
const MAX_JOB_INPUT_LENGTH = 65_536;

const string = (maxLength: number): Schema => ({ type: 'string', maxLength });
const text = (maxLength: number, description: string): Schema => ({ ...string(maxLength), description });
const integer = (description: string, format = 'int32'): Schema => ({ type: 'integer', format, description });
const map = (values: Schema): Schema => ({ type: 'object', maxProperties: 256, additionalProperties: values });
const object = (properties: Properties): Schema => ({ type: 'object', properties });
/** Converts a Zod schema without unions or defaults. All CRDs share the result. */
const fromZod = memoizeByIdentity((schema: z.ZodObject): Schema => ({
  ...z.toJSONSchema(schema, { target: 'openapi-3.0', io: 'input' }),
}));
const internalText = (description: string): Schema => internal(string(MAX_NAME_LENGTH), description);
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
  reason: text(MAX_NAME_LENGTH, 'Machine-readable reason why this custom resource is not Ready, such as JobFailed.'),
  since: text(64, 'Time at which the reported problem began to block this custom resource, in RFC 3339 format.'),
  needs: {
    type: 'string',
    enum: [...blockerCategories],
    description:
      'What must happen before reconciliation can continue. Wait: an operation is still running, and you do not need to act. Dependency: another custom resource blocks this one, so check its status. Retry: an operation failed, and the operator retries it automatically. UserAction: you must fix the problem.',
  },
  gate: text(MAX_NAME_LENGTH, 'Name of the gate that delays the next action, such as image-check.'),
  isTolerated: {
    type: 'boolean',
    description: 'Whether the spec is applied, and the remaining faults block no other change or operation.',
  },
});

const workflow = object({
  name: text(MAX_NAME_LENGTH, 'Name of the workflow, such as Upgrade.'),
  state: text(MAX_NAME_LENGTH, 'Current state of the workflow.'),
  category: {
    type: 'string',
    enum: ['planned', 'fault'],
    description: 'Meaning of the state. planned: a requested change is in progress. fault: something has failed.',
  },
  step: integer('Number of the current step of the workflow.'),
  total: integer('Number of steps of the workflow.'),
  message: text(MAX_MESSAGE_LENGTH, 'Human-readable description of the current step.'),
});

const lock = object({
  lock: text(MAX_NAME_LENGTH, 'Object that the lock protects, in the format KIND/NAME.'),
  mode: text(MAX_NAME_LENGTH, 'Type of work that needs the lock, such as upgrade.'),
  phase: {
    type: 'string',
    enum: ['Waiting', 'Requested', 'Held'],
    description: 'Progress of the claim. The work proceeds only in the phase Held.',
  },
});

const attempt = object({
  key: internal(
    string(MAX_JOB_INPUT_LENGTH),
    'Inputs of the Job that failed. The failure count restarts when they change.',
  ),
  failures: integer('Internal. Number of times that the Job has failed since its image or configuration last changed.'),
});

const checkpoint = (application: string) =>
  object({
    owner: internalText('UID of the custom resource that this record of completed work belongs to.'),
    provisioned: internalText('UID of this custom resource, once its first deployment has finished.'),
    dataID: internalText(
      'Identifier of the volume or database that stores the data of this custom resource. The operator uses the identifier to detect that the volume or database was replaced.',
    ),
    release: internalText(
      `${application} release that this custom resource uses. The operator keeps using this release if spec.release is omitted.`,
    ),
    jobs: internal(
      map(map(string(MAX_JOB_INPUT_LENGTH))),
      'Record of the inputs, such as the image, of the last successful run of each Job. The operator runs a Job again if its inputs differ from this record.',
    ),
    completed: internal(
      map(string(MAX_NAME_LENGTH)),
      'Workloads (such as Deployments) and child custom resources that the operator has finished rolling out. The entry for a workload includes its container image.',
    ),
    digests: internal(
      map(string(MAX_NAME_LENGTH)),
      'Hashes of the passwords and keys that the operator generated, and of the workloads that it has rolled out. The operator uses the hashes to detect changes.',
    ),
    volumes: internal(
      map(string(MAX_NAME_LENGTH)),
      'UID of each PersistentVolumeClaim. The operator uses the UIDs to detect that a volume was replaced.',
    ),
    jobOutputs: internal(map(string(MAX_MESSAGE_LENGTH)), 'Saved output of the completed Jobs.'),
    entries: internal(
      map(string(MAX_MESSAGE_LENGTH)),
      'Progress that other objects do not show, such as the software versions that have written to a volume. Each value is JSON. Each key starts with the lifetime of the entry.',
    ),
    handledRequests: internal(
      map(string(MAX_MESSAGE_LENGTH)),
      'Record of the actions, such as password rotations, that you requested with annotations. The operator stores the last value that it processed for each annotation, so that each request runs only once.',
    ),
  });

/**
 * The schema for the state value of one parallel XState region. The value is a string, or an object for a nested state.
 * The schema has no `type`, because a CRD field cannot otherwise accept both. The size is still bounded: `maxLength`
 * applies to a string, `maxProperties` to an object and `maxItems` to an array.
 */
const regionState = {
  'x-kubernetes-preserve-unknown-fields': true,
  maxLength: MAX_NAME_LENGTH,
  maxProperties: 1,
  additionalProperties: string(MAX_NAME_LENGTH),
  maxItems: 0,
};

const machine = (application: string) =>
  object({
    stateVersion: integer('Internal. Version of the stored state. The operator does not reconcile other versions.'),
    version: integer(
      'Internal. Version of the reconciliation logic (the state machine) with which the operator wrote this status.',
    ),
    value: internal(
      { ...map(regionState), maxProperties: 32 },
      'XState state value, with the current state of the provisioning region and of each workflow. Each entry is the name of a state, or an object for a nested state.',
    ),
    since: internalText('Time at which this custom resource entered its current reconciliation state.'),
    servingSince: internalText('Time since which the service has been available without interruption.'),
    progressTime: internalText('Time of the last progress, while the custom resource waits.'),
    certificateExpiry: internalText('Expiry time of an overdue certificate.'),
    retryAt: internalText('Time at which the operator next retries a failed operation, such as a Job.'),
    attempts: internal(
      map(attempt),
      'Record of how often each Job has failed. The operator uses the record to calculate the delay before the next retry.',
    ),
    checkpoint: internal(
      checkpoint(application),
      'Record of the work that the operator has completed for this custom resource. The operator reads the record to avoid repeating Jobs, such as database migrations.',
    ),
    signature: internalText(
      'Cryptographic signature of the container image names in status.machine.checkpoint. The operator verifies the signature to detect whether anyone else edited those names.',
    ),
    revision: internal(
      fromZod(AcceptedRevision),
      'Last spec that has passed all checks. The operator keeps reconciling it while a newer spec is held.',
    ),
    recorder: internal(fromZod(RecorderState), 'State from which the operator continues the history.'),
  });

/** Returns the status schema of a CRD: the fields that all kinds share, and the fields of one kind. */
export function buildStatusSchema(application: string, kindFields: Properties): Schema {
  return {
    type: 'object',
    description: 'Observed state of the custom resource. Only the operator updates the status.',
    // Default to a status that means "not yet reconciled". Without a status, tools that wait for readiness would treat
    // a new resource as ready.
    default: { observedGeneration: -1 },
    properties: {
      conditions: {
        type: 'array',
        description:
          'Conditions that describe the current state of the custom resource, such as Ready, Available and Stalled.',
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
        'Current state of this custom resource, such as Pending or Ready. Upgrading and Progressing mean that a planned change is in progress. Degraded means that something has failed.',
      ),
      step: text(MAX_NAME_LENGTH, 'Progress of the current planned change, such as 2/5 Migrating.'),
      waitingFor: text(
        MAX_MESSAGE_LENGTH,
        'Message that explains why the custom resource is not Ready. If there are several causes, the message describes only the first one.',
      ),
      diagnosis: text(
        MAX_MESSAGE_LENGTH,
        'Cause of the current fault of this custom resource or of one of its components, and the suggested action.',
      ),
      cause: {
        ...cause,
        description:
          'Machine-readable explanation of why this custom resource is not Ready. For a human-readable message, see status.waitingFor.',
      },
      problems: {
        type: 'array',
        maxItems: maxProblems,
        description: `Everything that is wrong or unfinished, the most urgent first. The list includes the root causes in components, and has at most ${maxProblems} entries.`,
        items: fromZod(Problem),
      },
      workflows: {
        type: 'array',
        maxItems: 32,
        description:
          'Multi-step operations that are in progress, such as an upgrade or a credential rotation. Idle workflows are omitted.',
        items: workflow,
      },
      run: {
        ...fromZod(Run),
        description: 'Latest change in the history, such as a deployment, an edit or an upgrade.',
      },
      incident: {
        ...fromZod(Run),
        description:
          'Latest incident, which is a period in which something had failed or a capability was missing. It can overlap with a change.',
      },
      locks: { type: 'array', maxItems: 8, description: 'Locks that this resource holds or waits for.', items: lock },
      ...kindFields,
      machine: internal(
        machine(application),
        'Reconciliation progress that the operator saves for this custom resource. If this field is removed, the operator reconstructs it.',
      ),
    },
  };
}
