import { pythonProgram } from '../../../engine/asset.ts';
import { libraryPatches } from '../../patches/library-patches.ts';
import { bug, commit, definePatches, reviewed } from '../../patches/patch.ts';

const glanceDownloads = 'glance.common.scripts.utils';

export const patches = definePatches({
  'glance-http-proxy': {
    dependsOnSpec: true,
    releases: ['2026.2', reviewed],
    reason:
      "With an HTTP proxy, an image import connects to the proxy's port on the host of the image, and sends the proxy's credentials there.",
    upstream: {
      reference: `The behavior comes from the fixes of OSSA-2026-038, an advisory that includes ${bug(2158999)}. No report is known.`,
    },
    targets: ['HTTPHandler.http_open', 'HTTPSHandler.https_open'].map(
      (method) => `${glanceDownloads}:_ValidatedExternal${method}(self, req) uses _pinned_ip_for_request`,
    ),
    onFailure: 'exit',
    offSwitch: 'The patch is loaded only if `spec.httpProxy` is set.',
    onImport: glanceDownloads,
    neededIf: `has_target("${glanceDownloads}:_PinnedHTTPConnection")`,
    source: pythonProgram(import.meta.url, 'scripts/download_through_proxy.py'),
  },
  'access-rules': libraryPatches['access-rules'],
  'glance-stage-proxy': {
    dependsOnSpec: true,
    reason:
      'With `imageImport`, Glance cannot forward a request over TLS to the Pod that has staged an image. If that Pod no longer exists, deleting the image fails with HTTP 500.',
    upstream: { reference: `The client comes from ${commit('glance', '782ff60cbf')}. No report is known.` },
    targets: ['glance.context:get_ksa_client(context)', 'glance.api.v2.images:glance_context.get_ksa_client'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/proxy_to_stage_host.py'),
  },
  'glance-foreign-images': {
    dependsOnSpec: true,
    reason:
      'Glance deletes image data in the pool or bucket that its database names, even if another one is configured. A restored copy of a cloud would delete the images of the original.',
    upstream: { none: 'It is not a defect. Glance supports locations in other pools and buckets.' },
    targets: ['glance_store._drivers.rbd:Store.delete', 'glance_store._drivers.s3:Store.delete'],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/keep_foreign_images.py'),
  },
});
