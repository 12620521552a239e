import type { RenderContext } from '../../../engine/render-context.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { readAuditResult, type AuditOptions } from '../../service/audit.ts';
import { configFileMounts } from '../../pods/service-container.ts';
import { backendSection, cinderConfigPath } from './config.ts';
import type { CinderSpec } from './spec.ts';
import { cinderCeph } from './storage.ts';
import { listBackendClaims, mountClaims } from './claims.ts';
import { backendClaimId, cinderUid } from './client.ts';
import { listNovas } from './volume-node.ts';
import { pythonProgram } from '../../../engine/asset.ts';

type Scope = RenderContext<CinderSpec>;

/** Returns the Nova resources that are restored together with the volumes. */
function listRestoredNovas(scope: Scope): StoredResource[] {
  return listNovas(scope).filter(({ spec }) => spec?.mariadbRef === scope.cr.spec.mariadbRef);
}

/** Returns the ID prefixes of the volumes that differ in Nova's audit, or `unknown` without a complete result. */
function readNovaVolumes(scope: Scope): string {
  const lists = listRestoredNovas(scope).flatMap((nova) => readAuditResult(scope, nova)?.volumes ?? 'unknown');
  return lists.includes('unknown') ? 'unknown' : lists.join(',');
}

/** Compares the volumes with their RBD images and files. Only Nova's audit sees the volumes of a stopped instance. */
export const cinderAudit: AuditOptions<CinderSpec> = {
  script: pythonProgram(import.meta.url, 'scripts/audit_volumes.py'),
  after: listRestoredNovas,
  settings: (scope) => {
    const { backends, rbd } = scope.cr.spec;
    const pools = Object.fromEntries(
      backends.flatMap((each) => (each.pool ? [[backendSection(each), each.pool]] : [])),
    );
    const claims = Object.fromEntries(
      backends.flatMap((each) => (each.storage ? [[backendSection(each), backendClaimId(each.name)]] : [])),
    );
    return { config: cinderConfigPath, user: rbd.user, pools, claims, novaVolumes: readNovaVolumes(scope) };
  },
  container: (scope) => {
    const files = { [cinderConfigPath]: 'cinder.conf', ...cinderCeph.mountedFiles(scope.cr.spec, ['rbd']) };
    const mounts = configFileMounts(scope, files);
    const image = relatedServiceImage(scope, 'cinder-api', 'cinder-volume');
    return { image, user: cinderUid, mounts, ...mountClaims(scope, { mounts }, listBackendClaims(scope.cr.spec)) };
  },
};
