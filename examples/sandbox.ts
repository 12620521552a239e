/** Runs a Guestbook on a simulated cluster, and prints the URL of the web UI. Start it with `npm run example`. */
import { runSandbox } from 'openstack-operator/testing';
import { guestbook } from './guestbook.ts';

process.exitCode = await runSandbox({
  kinds: [guestbook],
  manifests: [{ apiVersion: 'guestbook.example.com/v1', kind: 'Guestbook', metadata: { name: 'book' } }],
  commands: [`kubectl patch guestbook book --type merge -p '{"spec":{"version":2}}'`],
});
