import { isApiError, NameConflict } from '../kube/errors.ts';
import { refOf, type KubeObject } from '../kube/object.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import type { Due } from '../machines/engine/child.ts';
import { controllerOf, isOwn, strangerMessage } from '../machines/engine/ownership.ts';
import type { EffectResult, Hands } from './ports.ts';
import { mark } from './reclaim.ts';
import { rendered } from './render.ts';

/** A version that no object has: an apply with it creates, and conflicts where the name is taken. */
const absent = '1';

/**
 * Creates the object, unless the name is taken. An object of ours that the cache could not see, because its labels were
 * taken away, is brought back; a stranger's is left alone: TerminalError.
 */
export async function create(due: Extract<Due, { verb: 'create' }>, hands: Hands): Promise<EffectResult> {
  const { client, remember, signal } = hands;
  const object = await rendered(due, hands);
  const metadata = { ...object.metadata, resourceVersion: absent };
  try {
    remember(due.type, await client.apply(due.type, { ...object, metadata }, { signal }));
    return 'done';
  } catch (error) {
    if (!isApiError(error, 'Conflict', 'AlreadyExists')) throw error;
    const live = await client.get(due.type, refOf(object), { signal });
    if (!isOwn(live, object)) throw new NameConflict(strangerMessage(live, object), live, { cause: error });
    if (live.metadata.deletionTimestamp !== undefined) throw error;
    // What a Job that is there already does cannot be changed, nor what it does it for.
    if (due.type.kind === 'Job') {
      await mark(due.type, live, withMarksAlone(object), hands);
      return 'skipped';
    }
    // Without its owner it may have been orphaned, by a deletion that is not seen yet: it would go with that.
    const isLoose = controllerOf(live) === undefined && object.metadata.ownerReferences !== undefined;
    if (isLoose && (await hands.isCurrent?.()) === false) throw error;
    const uid = live.metadata.uid ?? '';
    remember(due.type, await client.apply(due.type, { ...object, metadata: { ...object.metadata, uid } }, { signal }));
    return 'skipped';
  }
}

/** The metadata by which an object is ours, without what else is said there. */
function withMarksAlone({ metadata, ...object }: KubeObject): KubeObject {
  const annotations = Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).filter(
      ([name]) => name === Annotation.owner || name === Annotation.proof,
    ),
  );
  return { ...object, metadata: { ...metadata, annotations } } as KubeObject;
}
