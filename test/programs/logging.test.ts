/** Produces logs with the real packages of each release, and reads them as the operator and the plugin do. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { createRequestFilter } from '../../src/tools/cli/commands/logs/request-filter.ts';
import { condenseJsonLog } from '../../src/machines/openstack/config/logging.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';

const directory = mkdtempSync(join(tmpdir(), 'logging-'));
afterAll(() => rmSync(directory, { recursive: true }));

const [local, global] = [1, 2].map((digit) => `req-${digit}0000000-0000-0000-0000-000000000000`) as [string, string];
const program = `
import logging, sys
from heat.common.context import RequestContext
from oslo_config import cfg
from oslo_log import log
log.register_options(cfg.CONF)
cfg.CONF.register_opt(cfg.StrOpt("api_key"))
cfg.CONF(sys.argv[1:])
log.setup(cfg.CONF, "heat")
cfg.CONF.log_opt_values(logging.getLogger("heat"), logging.INFO)
RequestContext(username="a", password="hunter3", is_admin=False, request_id="${local}", global_request_id="${global}")
log.getLogger("heat").error('Cannot load "%s"', "plugin")
raise ValueError("no driver")`;

describe.each(Object.keys(supportedReleases))('OpenStack %s', (release) => {
  async function run(patches: string): Promise<string> {
    const path = join(directory, 'heat.conf');
    writeFileSync(path, '[DEFAULT]\nuse_stderr = true\nuse_json = true\nlog_options = false\napi_key = hunter2\n');
    const command = [pythonPathForRelease(release), '-Wignore', '-c', patches + program, '--config-file', path];
    return (await runSubprocess(command)).stderr;
  }

  it('logs the values of options and the password of a request without the patches', async () => {
    expect(await run('')).toMatch(/hunter2.*hunter3/s);
  });

  it('logs neither with the patches, and its records can be condensed and selected', async () => {
    const log = await run(patchSource('log-options', 'log-context'));
    expect(log).not.toContain('hunter');
    expect(condenseJsonLog(log)).toMatch(
      /\nERROR Cannot load "plugin"\nCRITICAL Unhandled error\nTraceback.*\nValueError: no driver\n$/s,
    );
    const cutInTraceback = log.slice(log.lastIndexOf('most recent call'));
    expect(condenseJsonLog(cutInTraceback)).toBe('ValueError: no driver\n');
    const ids = new Set([local]);
    expect(log.split('\n').filter(createRequestFilter(ids))).toHaveLength(2);
    expect(ids).toEqual(new Set([local, global]));
  });
});
