import type { V1ContainerStatus, V1ContainerState } from '@kubernetes/client-node';
import type { CachedPod } from '../../machines/engine/render-context.ts';
import type { KubeClient } from '../../kube/client.ts';
import { memoizeByIdentity } from '../../kube/memoize.ts';
import { Builtin, type KubeObject, type Wire } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/clock.ts';
import { Label } from '../../machines/engine/annotations.ts';
import { findPodFailure } from '../../machines/resources/pods/pods.ts';
import { lastExternalDataWriteTime } from '../cache/transform.ts';
import { secretSearchTerms, redactSecrets } from './redact-secrets.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import type { Termination } from '../../machines/engine/termination.ts';
import { ignoreApiError } from '../../kube/errors.ts';

/**
 * The maximum length of a log tail in a status. It leaves room for the rest of the message, so the last lines are not
 * truncated.
 */
const maxQuotedLength = 800;
/**
 * How many characters at the end of a log are searched for Secret values. A status quotes fewer characters, so it never
 * shows a value that this limit cuts in half.
 */
const scannedLength = 2048;

/** Returns the tail of a log. It starts at a line boundary if the tail has several lines. */
function logTail(log: string): string {
  const tail = log.slice(-maxQuotedLength);
  return log.length > maxQuotedLength ? tail.slice(tail.indexOf('\n') + 1) : tail;
}

/**
 * Limits on the number and length of the values that are redacted per Secret. Values beyond the limits are not
 * redacted. The operator's Secrets have about 12 values of a few thousand characters.
 */
const maxValuesPerSecret = 64;
const maxValueLength = 32_768;
/**
 * Redaction limits for all Secrets of one custom resource: the total length of the values, and the number of search
 * terms.
 */
const maxTotalLength = 524_288;
const maxSearchTerms = 500;

/**
 * Specifies which Secrets to redact from the Pod logs of one custom resource. The Secret names come from the definition
 * of the resource's kind, not from the Pod specs.
 */
export interface RedactionScope {
  /** The custom resource key: `Kind/namespace/name`. */
  readonly key: string;
  readonly namespace: string;
  /** Returns the Secret names. It is called only when a message needs redaction. */
  readonly secrets: () => readonly string[];
}

/**
 * Redacts the messages of failed containers so that a status can quote them. It keeps the tail of a message and masks
 * Secret values and URL credentials. Messages that no status would quote are blanked. Output from a disallowed image is
 * withheld, because such an image could print Secrets on purpose.
 *
 * Secret values are read from the API server and are not retained. Redacted messages are cached, so each failure causes
 * one set of reads.
 *
 * The operator cannot mask a Secret's previous value, because it keeps no copy. If a container may have read such a
 * value, its log is withheld (ADR 5).
 */
export class PodLogRedactor {
  readonly #operator: OperatorDefinition;
  readonly #client: KubeClient | undefined;
  readonly #clock: Clock;
  readonly #isAllowed: (image: string) => boolean;
  readonly #redacted = new Map<string, { readonly text: Redaction; readonly changes: readonly SecretChange[] }>();
  readonly #hasMessages = memoizeByIdentity((pod: CachedPod) => containerMessages(pod).length > 0);

  /** @param client Reads the Secrets. Without it, no message is searched for Secret values. */
  constructor(
    operator: OperatorDefinition,
    client: KubeClient | undefined,
    clock: Clock,
    isAllowed: (image: string) => boolean,
  ) {
    this.#operator = operator;
    this.#client = client;
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** Returns the Pods with their container messages redacted. */
  async redact(pods: readonly CachedPod[], scope: RedactionScope, signal: AbortSignal): Promise<readonly KubeObject[]> {
    if (!pods.some(this.#hasMessages)) return pods;
    const isQuotable = (image: string | undefined): boolean => image === undefined || this.#isAllowed(image);
    const keyOf = (message: string): string => `${scope.key}\n${message.slice(-scannedLength)}`;
    const quoted = quotedMessages(pods).filter(({ image }) => isQuotable(image));
    const results = new Map(quoted.map(({ message }) => [message, this.#redacted.get(keyOf(message))]));
    const uncached = [...results.keys()].filter((message) => results.get(message) === undefined);
    const secrets = uncached.length === 0 ? undefined : await this.#readSecretValues(scope, signal);
    const { condenseLog = (log: string) => log } = this.#operator;
    for (const message of uncached) {
      const text =
        secrets === undefined
          ? withhold(secretsTooLargeMessage)
          : { message: logTail(condenseLog(redactSecrets(message.slice(-scannedLength), secrets.values))) };
      const redacted = { text, changes: secrets?.changes ?? [] };
      results.set(message, redacted);
      if (this.#redacted.size > 1000) this.#redacted.clear();
      this.#redacted.set(keyOf(message), redacted);
      // Yield to the event loop between messages, because many components can fail at the same time.
      if (uncached.length > 1) await sleep(this.#clock, 0, signal);
    }
    const redactMessage = (message: string, image?: string): Redaction => {
      if (!isQuotable(image)) return withhold(disallowedImageMessage);
      const { text = withhold(''), changes = [] } = results.get(message) ?? {};
      // Withhold the log if it may contain a previous Secret value, which cannot be redacted. The log is safe if a
      // container without access to that value printed the same text.
      const runs = quoted.filter((entry) => entry.message === message);
      const change = changes.find(({ at }) => runs.every((run) => mayHaveReadOldValue(at, run)));
      return change === undefined
        ? text
        : withhold(
            `the Pod log is omitted because it may contain a previous value of Secret/${change.name}. The operator can redact only current values. Use kubectl logs to read the log`,
          );
    };
    return pods.map((pod) => (this.#hasMessages(pod) ? replaceMessages(pod, redactMessage) : pod));
  }

  /**
   * Reads the Secret values to redact. Returns undefined if there are too many, because the search would block the
   * event loop.
   */
  async #readSecretValues(
    { secrets, namespace }: RedactionScope,
    signal: AbortSignal,
  ): Promise<SecretValues | undefined> {
    const values: string[] = [];
    const changes: SecretChange[] = [];
    if (this.#client === undefined) return { values, changes };
    let [totalLength, termCount] = [0, 0];
    for (const name of secrets()) {
      const secret = await ignoreApiError(
        this.#client.get(Builtin.Secret, { namespace, name }, { signal }),
        'NotFound',
      );
      if (secret === undefined) continue;
      changes.push({ name, at: changedAt(this.#operator, secret) });
      const data = Object.values(secret.data ?? {}).slice(0, maxValuesPerSecret);
      for (const encoded of data.filter(({ length }) => length <= maxValueLength)) {
        const value = Buffer.from(encoded, 'base64').toString('utf8');
        totalLength += value.length;
        termCount += secretSearchTerms(value).length;
        if (totalLength > maxTotalLength || termCount > maxSearchTerms) return undefined;
        values.push(value);
      }
    }
    return { values, changes };
  }
}

interface SecretValues {
  readonly values: readonly string[];
  readonly changes: readonly SecretChange[];
}

interface SecretChange {
  readonly name: string;
  /** When the Secret received its current values, in milliseconds since the epoch. */
  readonly at: number;
}

/** Returns the time of the Secret's latest creation, rotation or edit by another client, in epoch milliseconds. */
function changedAt(operator: OperatorDefinition, secret: KubeObject): number {
  const { creationTimestamp, annotations } = secret.metadata;
  const times = [
    creationTimestamp,
    annotations?.[operator.annotations.rotatedAt],
    lastExternalDataWriteTime(operator, secret),
  ];
  // Kubernetes timestamps have a resolution of one second.
  return Math.floor(Math.max(...times.map((time) => Date.parse(time ?? '') || 0)) / 1000) * 1000;
}

/** Upper estimate of the time that the kubelet needs to update a Secret volume. Its default sync period is one minute. */
const VOLUME_UPDATE_MS = 120_000;

/**
 * Returns true if a container may have read a Secret value that was replaced at `time`. Returns false for a message
 * without an image, because the kubelet wrote it.
 */
function mayHaveReadOldValue(time: number, { image, podCreatedAt = '', startedAt = '' }: ContainerMessage): boolean {
  return image !== undefined && Date.parse(podCreatedAt) < time && !(Date.parse(startedAt) >= time + VOLUME_UPDATE_MS);
}

const disallowedImageMessage =
  'the Pod log is omitted because the image of the Pod does not match the operator flag --allowed-images. Use kubectl logs to read the log';
const secretsTooLargeMessage =
  "the Pod log is omitted because it may contain Secret values. The Pod's Secrets are too large for the operator to redact. Use kubectl logs to read the log";

/** Returns the messages that a status would quote. They come from at most one failed Pod per component. */
function quotedMessages(pods: readonly CachedPod[]): ContainerMessage[] {
  const groups = Map.groupBy(pods, ({ metadata }) => metadata.labels?.[Label.component]);
  return [...groups.values()].flatMap((group) => {
    const failure = findPodFailure(group);
    const pod = group.find(({ metadata }) => metadata.name === failure?.involvedObject.name);
    return failure === undefined || pod === undefined
      ? []
      : containerMessages(pod)
          .filter(({ message }) => message.trim() !== '' && failure.quotedMessages?.includes(message) === true)
          .map((entry) => ({ ...entry, podCreatedAt: pod.metadata.creationTimestamp }));
  });
}

interface ContainerMessage {
  readonly message: string;
  readonly image?: string;
  readonly startedAt?: string | undefined;
  readonly podCreatedAt?: string | undefined;
}

/**
 * Returns the messages in a Pod's container statuses, with the image that produced each. Waiting messages come from the
 * kubelet and have no image.
 */
function containerMessages(pod: CachedPod): ContainerMessage[] {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  return [...initContainerStatuses, ...containerStatuses].flatMap(({ image, state, lastState }) => [
    ...messageOf(state?.terminated, image),
    ...messageOf(lastState?.terminated, image),
    ...messageOf(state?.waiting),
  ]);
}

function messageOf(detail: Termination | undefined, image?: string): ContainerMessage[] {
  return !detail?.message
    ? []
    : [{ message: detail.message, startedAt: detail.startedAt, ...(image === undefined ? {} : { image }) }];
}

/** The text that replaces a message. */
type Redaction = Pick<Termination, 'isWithheld'> & { readonly message: string };

const withhold = (notice: string): Redaction => ({ message: notice, isWithheld: true });

function replaceMessages(pod: CachedPod, redactMessage: (text: string, image?: string) => Redaction): CachedPod {
  const redactDetail = <S extends Termination>(entry: S, image?: string): S =>
    entry.message ? { ...entry, ...redactMessage(entry.message, image) } : entry;
  const redactState = (entry: Wire<V1ContainerState> | undefined, image = ''): Wire<V1ContainerState> => ({
    ...entry,
    ...(entry?.terminated === undefined ? {} : { terminated: redactDetail(entry.terminated, image) }),
    ...(entry?.waiting === undefined ? {} : { waiting: redactDetail(entry.waiting) }),
  });
  const redactContainer = (entry: Wire<V1ContainerStatus>): Wire<V1ContainerStatus> => ({
    ...entry,
    state: redactState(entry.state, entry.image),
    lastState: redactState(entry.lastState, entry.image),
  });
  const status = pod.status ?? {};
  return {
    ...pod,
    status: {
      ...status,
      containerStatuses: (status.containerStatuses ?? []).map(redactContainer),
      initContainerStatuses: (status.initContainerStatuses ?? []).map(redactContainer),
    },
  };
}
