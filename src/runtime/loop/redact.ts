import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/ports.ts';
import { Annotation, Label } from '../../machines/engine/annotations.ts';
import { isAnswer } from '../../machines/engine/answers.ts';
import { troubleIn } from '../../machines/parts/pods/pods.ts';
import { rewrittenAt } from '../caches/slim.ts';
import { partsOf, withoutSecrets } from './secret-text.ts';

/** The longest end of a log that a status may quote: what it says besides has room beside it, or the last words were cut. */
const longest = 800;
/** What of it is looked at: a value that is cut off here is not in that end. */
const looked = 2048;

/** Of whole lines, where there is more than one. */
function endOf(log: string): string {
  const end = log.slice(-longest);
  return log.length > longest ? end.slice(end.indexOf('\n') + 1) : end;
}

/** Of one Secret; ours have a dozen, of a few thousand characters. What somebody else has written there is not looked for. */
const mostValues = 64;
const longestValue = 32_768;
/** Of all Secrets of a resource; the largest kind has 70,000 characters in them, and 36 texts to look for. */
const mostText = 524_288;
const mostParts = 500;

/** Whose Pods they are, and which Secrets they can know: by its declaration, whatever a Pod says that it reads. */
export interface Speaker {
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
export class Redactor {
  readonly #client: KubeClient;
  readonly #clock: Clock;
  readonly #isAllowed: (image: string) => boolean;
  readonly #cleaned = new Map<string, { readonly text: string; readonly changes: readonly SecretChange[] }>();

  constructor(client: KubeClient, clock: Clock, isAllowed: (image: string) => boolean) {
    this.#client = client;
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** The Pods with clean messages. */
  async clean(pods: readonly KubeObject[], speaker: Speaker, signal: AbortSignal): Promise<readonly KubeObject[]> {
    const isTold = (image: string | undefined): boolean => image === undefined || this.#isAllowed(image);
    const keyOf = (message: string): string => `${speaker.key}\n${message.slice(-looked)}`;
    const quoted = quotedOf(pods).filter(({ image }) => isTold(image));
    const told = new Map(quoted.map(({ message }) => [message, this.#cleaned.get(keyOf(message))]));
    const news = [...told.keys()].filter((message) => told.get(message) === undefined);
    const secrets = news.length === 0 ? undefined : await this.#valuesOf(speaker, signal);
    for (const message of news) {
      const text = secrets === undefined ? tooMuch : endOf(withoutSecrets(message.slice(-looked), secrets.values));
      const cleaned = { text, changes: secrets?.changes ?? [] };
      told.set(message, cleaned);
      if (this.#cleaned.size > 1000) this.#cleaned.clear();
      this.#cleaned.set(keyOf(message), cleaned);
      // Of many components each may have something to say, and others have their turn between.
      if (news.length > 1) await sleep(this.#clock, 0, signal);
    }
    const clean = (message: string, image?: string): string => {
      if (!isTold(image)) return silence;
      const { text = '', changes = [] } = told.get(message) ?? {};
      // If any run that could not know the old value printed this text, the text does not contain it.
      const runs = quoted.filter((words) => words.message === message);
      const change = changes.find(({ at }) => runs.every((run) => mayKnowValueBefore(at, run)));
      return change === undefined
        ? text
        : `the log is omitted because it may contain a previous value of Secret/${change.name}, which the operator cannot redact. Use kubectl logs to read it`;
    };
    return pods.map((pod) => (saidIn(pod).length === 0 ? pod : replaceMessages(pod, clean)));
  }

  /** Undefined: there is more than can be looked for without keeping all others waiting. */
  async #valuesOf({ secrets, namespace }: Speaker, signal: AbortSignal): Promise<SecretValues | undefined> {
    const values: string[] = [];
    const changes: SecretChange[] = [];
    let [text, parts] = [0, 0];
    for (const name of secrets()) {
      try {
        const secret = await this.#client.get(Builtin.Secret, { namespace, name }, { signal });
        changes.push({ name, at: changedAt(secret) });
        const data = Object.values((secret['data'] ?? {}) as Record<string, string>).slice(0, mostValues);
        for (const encoded of data.filter(({ length }) => length <= longestValue)) {
          const value = Buffer.from(encoded, 'base64').toString('utf8');
          text += value.length;
          parts += partsOf(value).length;
          if (text > mostText || parts > mostParts) return undefined;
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
  const times = [creationTimestamp, annotations?.[Annotation.rotatedAt], rewrittenAt(secret)];
  // Kubernetes timestamps have a resolution of one second.
  return Math.floor(Math.max(...times.map((time) => Date.parse(time ?? '') || 0)) / 1000) * 1000;
}

/** Upper estimate of the time that the kubelet needs to update a Secret volume. Its default sync period is one minute. */
const VOLUME_UPDATE_MS = 120_000;

/** Whether a container may have read a Secret value that was replaced at `time`. Messages of the kubelet have no image. */
function mayKnowValueBefore(time: number, { image, podCreatedAt = '', startedAt = '' }: Words): boolean {
  return image !== undefined && Date.parse(podCreatedAt) < time && !(Date.parse(startedAt) >= time + VOLUME_UPDATE_MS);
}

const silence =
  'the log is omitted because the Pod runs an image that is not in --allowed-images. Use kubectl logs to read it';
const tooMuch =
  "the log is omitted because the Pod's Secrets are too large for the operator to redact their values from the log. Use kubectl logs to read it";

/** What a status would say of each component: one of its Pods has the word. */
function quotedOf(pods: readonly KubeObject[]): Words[] {
  const groups = Map.groupBy(pods, ({ metadata }) => metadata.labels?.[Label.component]);
  return [...groups.values()].flatMap((group) => {
    const trouble = troubleIn(group);
    const pod = group.find(({ metadata }) => metadata.name === trouble?.by.name);
    return trouble === undefined || pod === undefined
      ? []
      : saidIn(pod)
          .filter(({ message }) => message.trim() !== '' && trouble.quotes?.includes(message) === true)
          .map((words) => ({ ...words, podCreatedAt: pod.metadata.creationTimestamp }));
  });
}

interface Said {
  message?: string;
  exitCode?: number;
  startedAt?: string;
}

interface State {
  terminated?: Said;
  waiting?: Said;
}

interface Container {
  image?: string;
  state?: State;
  lastState?: State;
}

interface PodStatus {
  containerStatuses?: Container[];
  initContainerStatuses?: Container[];
}

interface Words {
  readonly message: string;
  readonly image?: string;
  readonly startedAt?: string | undefined;
  readonly podCreatedAt?: string | undefined;
}

/** What was said, and by what image; a kubelet speaks for itself. */
function saidIn(pod: KubeObject): Words[] {
  const { containerStatuses = [], initContainerStatuses = [] } = (pod['status'] ?? {}) as PodStatus;
  return [...initContainerStatuses, ...containerStatuses].flatMap(({ image = '', state, lastState }) => [
    ...(isAnswerOf(state?.terminated) ? [] : messageOf(state?.terminated, image)),
    ...messageOf(lastState?.terminated, image),
    ...messageOf(state?.waiting),
  ]);
}

function messageOf(said: Said | undefined, image?: string): Words[] {
  return said?.message === undefined
    ? []
    : [{ message: said.message, startedAt: said.startedAt, ...(image === undefined ? {} : { image }) }];
}

/** A Job said it as it ended well: it is no log. */
function isAnswerOf(said: Said | undefined): boolean {
  return said?.exitCode === 0 && isAnswer(said.message ?? '');
}

function replaceMessages(pod: KubeObject, clean: (text: string, image?: string) => string): KubeObject {
  const said = <S extends Said | undefined>(entry: S, image?: string): S =>
    entry?.message === undefined ? entry : { ...entry, message: clean(entry.message, image) };
  const state = (entry: State | undefined, image = ''): State => ({
    ...entry,
    ...(entry?.terminated === undefined || isAnswerOf(entry.terminated)
      ? {}
      : { terminated: said(entry.terminated, image) }),
    ...(entry?.waiting === undefined ? {} : { waiting: said(entry.waiting) }),
  });
  const container = (entry: Container): Container => ({
    ...entry,
    state: state(entry.state, entry.image),
    lastState: state(entry.lastState, entry.image),
  });
  const status = (pod['status'] ?? {}) as PodStatus;
  return {
    ...pod,
    status: {
      ...status,
      containerStatuses: (status.containerStatuses ?? []).map(container),
      initContainerStatuses: (status.initContainerStatuses ?? []).map(container),
    },
  };
}
