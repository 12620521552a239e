import { expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { patchScript } from '../../src/machines/openstack/patches/load.ts';
import { oldestAndNewestRelease, pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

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

const releases = Object.keys(supportedReleases);

it.each(oldestAndNewestRelease)(
  'an RPC server of %s acknowledges only the requests that it handles',
  async (release) => {
    const run = async (patch: string) =>
      (await runSubprocess([pythonPathForRelease(release), '-c', patch + deliverRequests])).stdout;
    const handled = 'acknowledged before-stop\nhandled before-stop\n';
    expect(await run(patchScript(['rpc-requeue', 'rpc-reply-polling']))).toBe(handled);
    // Remove the patch when no supported release needs it.
    expect(await run('')).toBe(`${handled}acknowledged after-stop\n`);
  },
);

/** Delivers a reply during the caller's first sleep, and prints how long the caller sleeps. Then lets a call time out. */
const waitForReplies = `
import threading, time
import oslo_messaging
from oslo_messaging._drivers import amqpdriver

waiters, sleeps, sleep = amqpdriver.ReplyWaiters(), [], time.sleep
waiters.add("answered")
time.sleep = lambda seconds: (sleeps.append(seconds), waiters.put("answered", "reply"))
# A version that blocks instead of sleeping gets its reply from this timer.
timer = threading.Timer(2, waiters.put, ["answered", "reply"])
timer.start()
print(waiters.get("answered", 60), sum(sleeps))
timer.cancel()
time.sleep = sleep
waiters.add("unanswered")
try:
    waiters.get("unanswered", 0.1)
except oslo_messaging.MessagingTimeout:
    print("timeout")
`;

it.each([
  { release: releases[0] ?? '', patched: 0.005, unpatched: 0.5 },
  { release: releases.at(-1) ?? '', patched: 0, unpatched: 0 },
])('an RPC client of $release sleeps $patched s before it reads a reply', async ({ release, patched, unpatched }) => {
  const run = async (patch: string) =>
    (await runSubprocess([pythonPathForRelease(release), '-c', patch + waitForReplies])).stdout;
  expect(await run(patchScript(['rpc-requeue', 'rpc-reply-polling']))).toBe(`reply ${patched}\ntimeout\n`);
  expect(await run('')).toBe(`reply ${unpatched}\ntimeout\n`);
});
