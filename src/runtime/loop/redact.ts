import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/ports.ts';
import { Annotation, Label } from '../../machines/engine/annotations.ts';
import { isValidJobOutput } from '../../machines/engine/answers.ts';
import { findPodFailure } from '../../machines/parts/pods/pods.ts';
import { lastExternalDataWriteTime } from '../caches/slim.ts';
import { secretSearchTerms, redactSecrets } from './secret-text.ts';

/** The longest end of a log that a status may quote: what it says besides has room beside it, or the last words were cut. */
const maxQuotedLength = 800;
/** What of it is looked at: a value that is cut off here is not in that end. */
const scannedLength = 2048;

/** Of whole lines, where there is more than one. */
function logTail(log: string): string {
  const tail = log.slice(-maxQuotedLength);
  return log.length > maxQuotedLength ? tail.slice(tail.indexOf('\n') + 1) : tail;
}

/** Of one Secret; ours have a dozen, of a few thousand characters. What somebody else has written there is not looked for. */
const maxValuesPerSecret = 64;
const maxValueLength = 32_768;
/** Of all Secrets of a resource; the largest kind has 70,000 characters in them, and 36 texts to look for. */
const maxTotalLength = 524_288;
const maxSearchTerms = 500;

/** Whose Pods they are, and which Secrets they can know: by its declaration, whatever a Pod says that it reads. */
export interface RedactionScope {
  /** `Kind/namespace/name` */
  readonly key: string;
  readonly namespace: string;
  /** Asked for where there is something to clean. */
  readonly secrets: () => readonly string[];
}

/**
 * What Pods said as they failed, fit for a status: the end of it, with the value of every Secret that could be in it
 * and the credentials of every URL replaced. Of an image that is not allowed nothing is told: who chose it may have it say
 * what it read. Only what a status would quote is cleaned, and nothing else is told. Secrets are read from the API for the
 * purpose and forgotten at once; what was cleaned is remembered, so a failure costs its reads once.
 *
 * The operator does not keep replaced values, so it cannot search for them. It withholds the log of a container that may
 * have read one (ADR 33).
 */
export class PodLogRedactor {
  readonly #client: KubeClient;
  readonly #clock: Clock;
  readonly #isAllowed: (image: string) => boolean;
  readonly #redacted = new Map<string, { readonly text: string; readonly changes: readonly SecretChange[] }>();

  constructor(client: KubeClient, clock: Clock, isAllowed: (image: string) => boolean) {
    this.#client = client;
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** The Pods with clean messages. */
  async redact(
    pods: readonly KubeObject[],
    scope: RedactionScope,
    signal: AbortSignal,
  ): Promise<readonly KubeObject[]> {
    const isQuotable = (image: string | undefined): boolean => image === undefined || this.#isAllowed(image);
    const keyOf = (message: string): string => `${scope.key}\n${message.slice(-scannedLength)}`;
    const quoted = quotedMessages(pods).filter(({ image }) => isQuotable(image));
    const results = new Map(quoted.map(({ message }) => [message, this.#redacted.get(keyOf(message))]));
    const uncached = [...results.keys()].filter((message) => results.get(message) === undefined);
    const secrets = uncached.length === 0 ? undefined : await this.#readSecretValues(scope, signal);
    for (const message of uncached) {
      const text =
        secrets === undefined
          ? secretsTooLargeMessage
          : logTail(redactSecrets(message.slice(-scannedLength), secrets.values));
      const redacted = { text, changes: secrets?.changes ?? [] };
      results.set(message, redacted);
      if (this.#redacted.size > 1000) this.#redacted.clear();
      this.#redacted.set(keyOf(message), redacted);
      // Of many components each may have something to say, and others have their turn between.
      if (uncached.length > 1) await sleep(this.#clock, 0, signal);
    }
    const redactMessage = (message: string, image?: string): string => {
      if (!isQuotable(image)) return disallowedImageMessage;
      const { text = '', changes = [] } = results.get(message) ?? {};
      // If any run that could not know the old value printed this text, the text does not contain it.
      const runs = quoted.filter((entry) => entry.message === message);
      const change = changes.find(({ at }) => runs.every((run) => mayHaveReadOldValue(at, run)));
      return change === undefined
        ? text
        : `the log is omitted because it may contain a previous value of Secret/${change.name}, which the operator cannot redact. Use kubectl logs to read it`;
    };
    return pods.map((pod) => (containerMessages(pod).length === 0 ? pod : replaceMessages(pod, redactMessage)));
  }

  /** Undefined: there is more than can be looked for without keeping all others waiting. */
  async #readSecretValues(
    { secrets, namespace }: RedactionScope,
    signal: AbortSignal,
  ): Promise<SecretValues | undefined> {
    const values: string[] = [];
    const changes: SecretChange[] = [];
    let [totalLength, termCount] = [0, 0];
    for (const name of secrets()) {
      try {
        const secret = await this.#client.get(Builtin.Secret, { namespace, name }, { signal });
        changes.push({ name, at: changedAt(secret) });
        const data = Object.values((secret['data'] ?? {}) as Record<string, string>).slice(0, maxValuesPerSecret);
        for (const encoded of data.filter(({ length }) => length <= maxValueLength)) {
          const value = Buffer.from(encoded, 'base64').toString('utf8');
          totalLength += value.length;
          termCount += secretSearchTerms(value).length;
          if (totalLength > maxTotalLength || termCount > maxSearchTerms) return undefined;
          values.push(value);
        }
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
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

/** The latest of creation, rotation and an edit by another client. */
function changedAt(secret: KubeObject): number {
  const { creationTimestamp, annotations } = secret.metadata;
  const times = [creationTimestamp, annotations?.[Annotation.rotatedAt], lastExternalDataWriteTime(secret)];
  // Kubernetes timestamps have a resolution of one second.
  return Math.floor(Math.max(...times.map((time) => Date.parse(time ?? '') || 0)) / 1000) * 1000;
}

/** Upper estimate of the time that the kubelet needs to update a Secret volume. Its default sync period is one minute. */
const VOLUME_UPDATE_MS = 120_000;

/** Whether a container may have read a Secret value that was replaced at `time`. Messages of the kubelet have no image. */
function mayHaveReadOldValue(time: number, { image, podCreatedAt = '', startedAt = '' }: ContainerMessage): boolean {
  return image !== undefined && Date.parse(podCreatedAt) < time && !(Date.parse(startedAt) >= time + VOLUME_UPDATE_MS);
}

const disallowedImageMessage =
  'the log is omitted because the Pod runs an image that is not in --allowed-images. Use kubectl logs to read it';
const secretsTooLargeMessage =
  "the log is omitted because the Pod's Secrets are too large for the operator to redact their values from the log. Use kubectl logs to read it";

/** What a status would say of each component: one of its Pods has the word. */
function quotedMessages(pods: readonly KubeObject[]): ContainerMessage[] {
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

interface StateDetail {
  message?: string;
  exitCode?: number;
  startedAt?: string;
}

interface ContainerState {
  terminated?: StateDetail;
  waiting?: StateDetail;
}

interface ContainerStatus {
  image?: string;
  state?: ContainerState;
  lastState?: ContainerState;
}

interface PodStatus {
  containerStatuses?: ContainerStatus[];
  initContainerStatuses?: ContainerStatus[];
}

interface ContainerMessage {
  readonly message: string;
  readonly image?: string;
  readonly startedAt?: string | undefined;
  readonly podCreatedAt?: string | undefined;
}

/** What was said, and by what image; a kubelet speaks for itself. */
function containerMessages(pod: KubeObject): ContainerMessage[] {
  const { containerStatuses = [], initContainerStatuses = [] } = (pod['status'] ?? {}) as PodStatus;
  return [...initContainerStatuses, ...containerStatuses].flatMap(({ image = '', state, lastState }) => [
    ...(isJobOutput(state?.terminated) ? [] : messageOf(state?.terminated, image)),
    ...messageOf(lastState?.terminated, image),
    ...messageOf(state?.waiting),
  ]);
}

function messageOf(detail: StateDetail | undefined, image?: string): ContainerMessage[] {
  return detail?.message === undefined
    ? []
    : [{ message: detail.message, startedAt: detail.startedAt, ...(image === undefined ? {} : { image }) }];
}

/** A Job said it as it ended well: it is no log. */
function isJobOutput(detail: StateDetail | undefined): boolean {
  return detail?.exitCode === 0 && isValidJobOutput(detail.message ?? '');
}

function replaceMessages(pod: KubeObject, redactMessage: (text: string, image?: string) => string): KubeObject {
  const redactDetail = <S extends StateDetail | undefined>(entry: S, image?: string): S =>
    entry?.message === undefined ? entry : { ...entry, message: redactMessage(entry.message, image) };
  const redactState = (entry: ContainerState | undefined, image = ''): ContainerState => ({
    ...entry,
    ...(entry?.terminated === undefined || isJobOutput(entry.terminated)
      ? {}
      : { terminated: redactDetail(entry.terminated, image) }),
    ...(entry?.waiting === undefined ? {} : { waiting: redactDetail(entry.waiting) }),
  });
  const redactContainer = (entry: ContainerStatus): ContainerStatus => ({
    ...entry,
    state: redactState(entry.state, entry.image),
    lastState: redactState(entry.lastState, entry.image),
  });
  const status = (pod['status'] ?? {}) as PodStatus;
  return {
    ...pod,
    status: {
      ...status,
      containerStatuses: (status.containerStatuses ?? []).map(redactContainer),
      initContainerStatuses: (status.initContainerStatuses ?? []).map(redactContainer),
    },
  };
}
