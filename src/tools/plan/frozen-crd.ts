import { buildCrdSchema, buildLazyCrd } from '../codegen/crd.ts';
import { lazy, memoizeByIdentity } from '../../kube/memoize.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { cloneJson, deepFreeze, recordsAt } from '../sandbox/json.ts';

/**
 * Returns the CRD of a kind for a simulated cluster. It is frozen, so that all clusters share it and its compiled schema.
 * The schema is built and compiled when the first resource of the kind is written.
 */
export const cachedCrdFor: (kind: KindDefinition) => KubeObject = memoizeByIdentity((kind: KindDefinition) => {
  const crd = buildLazyCrd(
    kind,
    lazy(() => deepFreeze(cloneJson({ openAPIV3Schema: buildCrdSchema(kind) }))),
  );
  // `deepFreeze` skips a frozen object, so it does not read the schema.
  for (const version of recordsAt(crd, 'spec', 'versions')) {
    for (const key in version) if (key !== 'schema') deepFreeze(version[key]);
    Object.freeze(version);
  }
  return deepFreeze(crd);
});
