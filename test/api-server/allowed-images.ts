import { randomUUID } from 'node:crypto';
import type { KubeClient } from '../../src/kube/client.ts';
import { isApiError } from '../../src/kube/errors.ts';
import { buildImageAdmissionPolicy } from '../../src/tools/codegen/image-policy.ts';
import { kinds } from '../../src/machines/index.ts';
import { resourceTypeOf } from '../scenarios/harness.ts';
import { applyAll } from './kubectl.ts';
import { buildCustomResource } from './validation-cases.ts';

/** Sets the image allowlist of the admission policy and waits until the API server enforces it. */
export async function allowImages(client: KubeClient, namespace: string, ...images: readonly string[]): Promise<void> {
  const marker = `${randomUUID()}.example`;
  applyAll(...buildImageAdmissionPolicy(kinds, [...images, marker].join(', ')));
  const probe = buildCustomResource({ kind: 'Memcached', spec: { image: `${marker}/memcached` } }, { namespace });
  for (;;) {
    try {
      await client.create(resourceTypeOf('Memcached'), probe, { dryRun: true });
      return;
    } catch (error) {
      if (!isApiError(error, 'Invalid')) throw error;
    }
  }
}
