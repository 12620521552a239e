import { pythonProgram } from '../../../engine/asset.ts';
import { libraryPatches } from '../../patches/library-patches.ts';
import { bug, definePatches } from '../../patches/patch.ts';

const ovnProvider = 'ovn_octavia_provider.helper:OvnProviderHelper';

export const patches = definePatches({
  'neutron-ovsdb-reconnect': libraryPatches['neutron-ovsdb-reconnect'],
  'octavia-finish-requests': {
    images: ['octavia-api'],
    reason:
      'A stopping API process discards the changes that it has accepted but not yet applied to OVN. Their load balancers stay in `PENDING_CREATE`, `PENDING_UPDATE` or `PENDING_DELETE`.',
    upstream: {
      reference: `The fix of ${bug(2093347)} removed the wait for the thread that applies the changes. No report is known.`,
    },
    targets: [
      `${ovnProvider}.__init__ uses helper_thread request_handler`,
      `${ovnProvider}.shutdown(self) uses requests REQ_TYPE_EXIT`,
      'uwsgi:atexit',
    ],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/finish_provider_requests.py'),
  },
});
