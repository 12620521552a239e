import { expect, it } from 'vitest';
import { oldestAndNewestRelease, pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';

/** Delivers one request to a running listener of oslo.messaging and one to a stopped listener. */
const deliverRequests = `
import threading
from unittest import mock
from oslo_messaging._drivers import amqpdriver

class Request(dict):
    def acknowledge(self):
        print("acknowledged", self["method"])

listener = amqpdriver.RpcAMQPListener(mock.Mock(prefetch_size=1), mock.Mock())
listener(Request(method="before-stop", _unique_id="1"))
print("handled", listener.poll()[0].message["method"])
threading.Thread(target=listener.poll).start()
listener.stop()
listener(Request(method="after-stop", _unique_id="2"))
listener.cleanup()
`;

it.each(oldestAndNewestRelease)(
  'an RPC server of %s acknowledges only the requests that it handles',
  async (release) => {
    const run = async (patch: string) =>
      (await runSubprocess([pythonPathForRelease(release), '-c', patch + deliverRequests])).stdout;
    const handled = 'acknowledged before-stop\nhandled before-stop\n';
    expect(await run(patchSource('rpc-requeue'))).toBe(handled);
    // Remove the patch when no supported release needs it.
    expect(await run('')).toBe(`${handled}acknowledged after-stop\n`);
  },
);
