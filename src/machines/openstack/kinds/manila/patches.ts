import { pythonProgram } from '../../../engine/asset.ts';
import { commit, definePatches } from '../../patches/patch.ts';

export const patches = definePatches({
  'manila-finish-requests': {
    images: ['manila-scheduler', 'manila-share'],
    reason: 'A stopping service abandons its running operations. Their shares keep a status such as `creating`.',
    upstream: {
      reference: `The defect appears with native threads, which come from ${commit('manila', '8c4deea2a4')} and are the default since 2026.2. No report is known.`,
    },
    targets: ['manila.service:Service.stop(self) uses rpcserver', 'manila.service:Service.__init__ uses rpcserver'],
    onFailure: 'skip',
    onImport: 'manila.service',
    source: pythonProgram(import.meta.url, 'scripts/finish_share_requests.py'),
  },
  'manila-scheduler-start': {
    images: ['manila-scheduler', 'manila-share'],
    reason: 'A new scheduler gives each share the status `error` until manila-share has sent its next report.',
    upstream: { none: "It would be a new feature. Only Cinder's scheduler has an option to wait for its backends." },
    targets: [
      'manila.scheduler.host_manager:HostManager.get_all_host_states_share',
      'manila.scheduler.host_manager:HostManager.__init__ uses service_states',
      'manila.manager:SchedulerDependentManager._publish_service_capabilities(self, context)',
      'manila.service:Service.start uses init_host_with_rpc',
    ],
    onFailure: 'skip',
    onImport: 'manila.service',
    source: pythonProgram(import.meta.url, 'scripts/await_share_backend.py'),
  },
});
