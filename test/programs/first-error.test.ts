/** Crashes services under the real launchers of oslo.service, and reads their termination messages. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { defaultRelease, supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { patchSource } from '../support/patches.ts';
import { readResult } from '../support/results.ts';
import { byTier } from '../support/tier.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

/** Starts Nova's own service class with a manager that rejects its configuration. */
const startCompute = `import nova.cmd.compute, unittest.mock
from nova import exception, objects, service
from oslo_log import log
objects.register_all()
import nova.compute.manager
log.register_options(service.CONF)
service.CONF([], default_config_files=[])
log.setup(service.CONF, "nova")
class Manager:
    def __init__(self, host): pass
    def init_host(self, record): raise exception.InvalidCPUInfo("Configured CPU model: Skylake is not correct")
    def cleanup_host(self): pass
    def graceful_shutdown(self): self.cleanup_host()
log.getLogger("oslo.messaging").error("AMQP server is unreachable")
with unittest.mock.patch.object(objects.Service, "get_by_host_and_binary"):
    service.serve(service.Service("host", "nova-compute", "compute", "__main__.Manager"))
    service.wait()`;

const setUpLog = `import sys
from oslo_config import cfg
from oslo_log import log
log.register_options(cfg.CONF)
cfg.CONF([])
cfg.CONF.set_override("use_json", True)
log.setup(cfg.CONF, "example")
LOG = log.getLogger("example")
`;

describe.each(byTier({ gate: [defaultRelease], nightly: Object.keys(supportedReleases) }))(
  'OpenStack %s',
  (release) => {
    async function crash(program: string, ...patches: string[]) {
      const folder = mkdtempSync(join(tmpdir(), 'first-error-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const env = { TERMINATION_LOG: join(folder, 'message') };
      writeFileSync(env.TERMINATION_LOG, '');
      const command = [pythonPathForRelease(release), '-c', patchSource('first-error', ...patches) + program];
      const { stdout, stderr } = await runSubprocess(command, '', env);
      return { log: stdout + stderr, result: readResult(env.TERMINATION_LOG) };
    }
    const invalidModel = {
      code: 'fatalError',
      message: expect.stringMatching(/^Error starting .*nova.exception.InvalidCPUInfo: .* Skylake is not correct$/),
    };

    it('reports why nova-compute did not start, and not the errors of its shutdown', async () => {
      const { log, result } = await crash(startCompute);
      expect(result, log).toMatchObject(invalidModel);
    });

    it.runIf(release === '2026.1')('stops a nova-compute that did not start without a second error', async () => {
      const { log, result } = await crash(startCompute, 'nova-long-tasks');
      expect(result, log).toMatchObject(invalidModel);
      expect(log).toContain('nova-long-tasks: applied');
      expect(log).not.toContain('AttributeError');
    });

    it('reports an uncaught exception, also with JSON logs', async () => {
      const { log, result } = await crash(`${setUpLog}LOG.error("unrelated")\nraise ValueError("no driver")`);
      expect(result, log).toMatchObject({ code: 'fatalError', message: 'Unhandled error: ValueError: no driver' });
    });
  },
);
