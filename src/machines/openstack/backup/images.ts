import type { OperatorConfig } from '../../engine/operator-definition.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { resolveImage } from '../pods/image-tags.ts';
import { releaseForNewResources, specRelease } from '../upgrade/releases.ts';

/**
 * Returns the images of the backup and restore Jobs of a control plane. `archive` is Kolla's Glance image, which includes
 * the S3 client boto3. Only the release comes from the Glance spec, because the image gets the data of all services.
 */
export function backupImages(
  settings: OperatorConfig,
  mariadb: StoredResource | undefined,
  glance: StoredResource | undefined,
): { readonly archive: string; readonly database: string } {
  const release = specRelease(mariadb) ?? releaseForNewResources({ settings });
  return {
    archive: resolveImage(settings, mariadb?.spec, 'glance-api', specRelease(glance) ?? release),
    database: mariadb?.spec?.image ?? resolveImage(settings, mariadb?.spec, 'mariadb-server', release),
  };
}
