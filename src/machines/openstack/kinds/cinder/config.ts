import type { RenderContext } from '../../../engine/render-context.ts';
import { cephConfigPath, radosTimeoutSeconds } from '../../ceph/client.ts';
import { keystoneAuthOptions } from '../../clients/identity.ts';
import { barbicanSectionsWithServiceToken } from '../../clients/key-manager.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { apiCallTimeoutOptions } from '../../clients/timeouts.ts';
import { apiCAFileOption } from '../../tls/api-tls.ts';
import { backupClaimId } from './client.ts';
import { getBackupPool, type CinderSpec } from './spec.ts';
import { cinderCeph } from './storage.ts';
import type { IniSections } from '../../config/secret-encodings.ts';

type Backend = CinderSpec['backends'][number];

export const cinderConfigPath = '/etc/cinder/cinder.conf';

/**
 * The value of `[DEFAULT] host` for all Cinder services. Cinder stores it with each volume and backup, so it must never
 * change. It is therefore a constant instead of the name of a Pod or of the custom resource.
 */
export const cinderHost = 'cinder';

/** Returns the name of a backend's section in `cinder.conf`. The prefix avoids a clash with built-in sections. */
export const backendSection = ({ name, storage }: Pick<Backend, 'name' | 'storage'>): string =>
  `${storage ? 'file' : 'rbd'}-${name}`;

export const backendSectionPatterns = ['rbd-*', 'file-*'];

/** The directory in which a Pod mounts each claim under its ID. */
export const claimsDirectory = '/mnt';

/** Returns the sections of `cinder.conf` that are specific to Cinder. */
export function cinderSections(scope: RenderContext<CinderSpec>): IniSections {
  const { backends } = scope.cr.spec;
  const authOptions = { ...keystoneAuthOptions(scope, 'cinder'), ...apiCallTimeoutOptions(scope, 15) };
  const { cafile } = apiCAFileOption(scope);
  // Start the privsep helper without sudo and without capabilities, because the drivers need no privileges.
  const privsep = {
    helper_command: `${kollaVenvBinary('privsep-helper')} --config-file ${cinderConfigPath}`,
    capabilities: '',
  };
  return {
    DEFAULT: {
      host: cinderHost,
      state_path: '/tmp',
      // Each cinder-volume Pod overrides this list with its own backend.
      enabled_backends: backends.map(backendSection).join(','),
      default_volume_type: backends[0]?.name ?? '',
      // Clients request a volume in the zone of its instance. Each backend serves every zone.
      allow_availability_zone_fallback: true,
      glance_catalog_info: 'image::internalURL',
      glance_request_timeout: 600,
      ...(cafile && { glance_ca_certificates_file: cafile }),
      ...backupOptions(scope.cr.spec),
    },
    ...backendSections(scope),
    glance: authOptions,
    nova: { ...authOptions, interface: 'internal' },
    service_user: { ...authOptions, send_service_user_token: true },
    ...barbicanSectionsWithServiceToken(scope),
    cinder_sys_admin: privsep,
    privsep_osbrick: privsep,
  };
}

function backupOptions(spec: CinderSpec): IniSections[string] {
  const { backup } = spec;
  if (backup === undefined) return {};
  if (backup.s3)
    return {
      backup_driver: 'cinder.backup.drivers.s3.S3BackupDriver',
      backup_s3_endpoint_url: backup.s3.endpoint,
      backup_s3_store_bucket: backup.s3.bucket,
    };
  if (backup.storage)
    return {
      backup_driver: 'cinder.backup.drivers.posix.PosixBackupDriver',
      backup_posix_path: `${claimsDirectory}/${backupClaimId}/${backupClaimId}/data`,
      // A backup holds one file in memory. The default is 2 GB, and this is the size of the S3 driver.
      backup_file_size: 50 * 2 ** 20,
    };
  return {
    backup_driver: 'cinder.backup.drivers.ceph.CephBackupDriver',
    backup_ceph_conf: cephConfigPath,
    backup_ceph_user: backup.user,
    backup_ceph_pool: getBackupPool(spec) ?? '',
  };
}

function backendSections(scope: RenderContext<CinderSpec>): IniSections {
  const { rbd, backends } = scope.cr.spec;
  const sections = backends.map((backend) => [
    backendSection(backend),
    backend.pool === undefined
      ? { volume_driver: 'cinder.volume.drivers.nfs.NfsDriver', volume_backend_name: backend.name }
      : {
          volume_driver: 'cinder.volume.drivers.rbd.RBDDriver',
          volume_backend_name: backend.name,
          rbd_ceph_conf: cephConfigPath,
          rbd_pool: backend.pool,
          rbd_user: rbd.user,
          // Nova defines the libvirt secret with this UUID on each compute node.
          rbd_secret_uuid: cinderCeph.getInstanceUser(scope)?.uuid ?? '',
          rados_connect_timeout: radosTimeoutSeconds,
        },
  ]);
  return Object.fromEntries(sections);
}
