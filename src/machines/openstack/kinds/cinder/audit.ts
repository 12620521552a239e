import type { RenderContext } from '../../../engine/render-context.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { readAuditResult, type AuditOptions } from '../../service/audit.ts';
import { configFileMounts } from '../../pods/service-container.ts';
import { backendSection, cinderConfigPath } from './config.ts';
import type { CinderSpec } from './spec.ts';
import { cinderCeph, cinderUid } from './storage.ts';
import { pythonProgram } from '../../../engine/asset.ts';

type Scope = RenderContext<CinderSpec>;

/** Returns the Nova resources that attach these volumes to real instances, and that are restored together with them. */
function listNovas({ cr, lookup }: Scope): StoredResource[] {
  const resources: readonly StoredResource<{ cinderRef?: string; mariadbRef?: string; virtType?: string }>[] =
    lookup.namespaceResources();
  return resources.filter(
    ({ kind, spec }) =>
      kind === 'Nova' &&
      spec?.cinderRef === cr.metadata.name &&
      spec.mariadbRef === cr.spec.mariadbRef &&
      spec.virtType !== 'fake',
  );
}

/** Returns the ID prefixes of the volumes that differ in Nova's audit, or `unknown` without a complete result. */
function readNovaVolumes(scope: Scope): string {
  const lists = listNovas(scope).flatMap((nova) => readAuditResult(scope, nova)?.volumes ?? 'unknown');
  return lists.includes('unknown') ? 'unknown' : lists.join(',');
}

/** Compares the volumes with their RBD images. Only Nova's audit sees the volumes of a stopped instance. */
export const cinderAudit: AuditOptions<CinderSpec> = {
  script: pythonProgram(import.meta.url, 'scripts/audit_volumes.py'),
  after: listNovas,
  settings: (scope) => {
    const { backends, rbd } = scope.cr.spec;
    const pools = Object.fromEntries(backends.map(({ name, pool }) => [backendSection(name), pool]));
    return { config: cinderConfigPath, user: rbd.user, pools, novaVolumes: readNovaVolumes(scope) };
  },
  container: (scope) => ({
    image: relatedServiceImage(scope, 'cinder-api', 'cinder-volume'),
    user: cinderUid,
    mounts: configFileMounts(scope, {
      [cinderConfigPath]: 'cinder.conf',
      ...cinderCeph.mountedFiles(scope.cr.spec, ['rbd']),
    }),
  }),
};
