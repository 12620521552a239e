/** The image import API of Glance (ADR 23). */

import type { RenderContext } from '../../../engine/render-context.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { ownServiceUrl } from '../../clients/api.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { usesFileStore, type GlanceSpec } from './spec.ts';
import { usesIPv6 } from '../../../resources/network/ip-family.ts';

/** Returns the value of `enabled_import_methods`. */
export function importMethods(spec: GlanceSpec): string {
  const { imageImport, rbd, s3 } = spec;
  const methods = {
    'glance-direct': imageImport !== undefined || usesFileStore(spec),
    'copy-image': (rbd ?? s3)?.keepFileStore,
    'web-download': imageImport?.webDownloadHosts?.length,
  };
  return `[${Object.entries(methods)
    .flatMap(([method, isEnabled]) => (isEnabled ? [method] : []))
    .join(',')}]`;
}

export function isConvertedToRaw({ imageImport, rbd }: GlanceSpec): boolean {
  return imageImport !== undefined && (imageImport.convertToRaw ?? rbd !== undefined);
}

/** Returns the sections of `glance-api.conf` that configure the conversion and the hosts for `web-download`. */
export function importSections(spec: GlanceSpec): IniSections {
  const hosts = spec.imageImport?.webDownloadHosts ?? [];
  return {
    ...(isConvertedToRaw(spec) && {
      image_import_opts: { image_import_plugins: '[image_conversion]' },
      image_conversion: { output_format: 'raw' },
    }),
    ...(hosts.length > 0 && { import_filtering_opts: { allowed_hosts: `[${hosts.join(',')}]` } }),
  };
}

/** Returns true if each Pod stages images in its own scratch volume, so that only this Pod can import them. */
export const isStagedPerPod = (spec: GlanceSpec): boolean => spec.imageImport !== undefined && !usesFileStore(spec);

/** Returns the environment with which the other Pods forward an import request to the Pod that has staged the image. */
export function importEnv(scope: RenderContext<GlanceSpec>, port: number): ContainerOptions['env'] {
  if (!isStagedPerPod(scope.cr.spec)) return undefined;
  const service = new URL(ownServiceUrl(scope, 'api', port));
  return {
    POD_IP: { fieldPath: 'status.podIP' },
    OS_DEFAULT__WORKER_SELF_REFERENCE_URL: `${service.protocol}//${usesIPv6(scope) ? '[$(POD_IP)]' : '$(POD_IP)'}:${service.port}`,
    GLANCE_SERVICE_HOSTNAME: service.hostname,
  };
}
