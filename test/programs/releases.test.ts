import { beforeAll, describe, expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { listWsgiApplications, renderCloud, type RenderedCloud } from '../support/rendered-clouds.ts';
import {
  type PackageOptionList,
  listPackageOptions,
  type OsloOptionName,
  pythonPathForRelease,
} from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

/** Programs that Kolla installs in addition to the service packages. */
const kollaPrograms = new Set(['python3', 'uwsgi']);

/** Maps each configuration file to the OpenStack Python package that reads it. */
const packageByConfigFile: Readonly<Record<string, string>> = {
  'keystone.conf': 'keystone',
  'glance-api.conf': 'glance',
  'placement.conf': 'openstack-placement',
  'neutron.conf': 'neutron',
  'nova.conf': 'nova',
  'nova-compute.conf': 'nova',
  'barbican.conf': 'barbican',
  'cinder.conf': 'cinder',
  'designate.conf': 'designate',
  'heat.conf': 'openstack-heat',
  'manila.conf': 'manila',
  'octavia.conf': 'octavia',
};

/** Files under /etc that the service images must contain, because the services read them. */
const requiredEtcFiles = [
  'nova/api-paste.ini',
  'neutron/api-paste.ini',
  'glance/glance-api-paste.ini',
  'barbican/barbican-api-paste.ini',
  'designate/api-paste.ini',
  'heat/api-paste.ini',
  'manila/api-paste.ini',
  'cinder/api-paste.ini',
  'cinder/resource_filters.json',
  ...['nova', 'neutron'].map((name) => `${name}/rootwrap.conf`),
];

/**
 * Config options that the services read, but that are missing from every package's oslo.config option list. Each entry
 * gives the reason, and the affected releases if other releases list the option.
 */
const unlistedOptions: readonly (readonly [option: string, reason: string, releases?: readonly string[]])[] = [
  ['service_user/region_name', 'a keystoneauth1 option for the called service'],
  ['service_auth/region_name', 'a keystoneauth1 option for the called service'],
  ['service_user/auth_type', 'a keystoneauth1 option that Cinder registers at runtime'],
  ['glance/auth_type', 'older Cinder releases ignore it, and call Glance with the token of the user', ['2025.1']],
  ['glance/region_name', 'older Cinder releases ignore it', ['2025.1', '2025.2']],
  ['DEFAULT/api_workers', 'newer Neutron releases ignore it', ['2026.2']],
  ['manila/endpoint_override', 'a keystoneauth1 option for the called service'],
  ['os_glance_staging_store/filesystem_store_datadir', 'a section that Glance registers at runtime'],
  ['os_glance_tasks_store/filesystem_store_datadir', 'a section that Glance registers at runtime'],
];

/**
 * Cinder registers the options of these sections at runtime. Each entry names the listed section that has the same
 * options.
 */
const cinderTemplateSections: Readonly<Record<string, string>> = {
  'rbd-ceph': 'backend_defaults',
  cinder_sys_admin: 'privsep',
  privsep_osbrick: 'privsep',
  // Both sections take the options of the keystoneauth1 password plugin.
  glance: 'service_user',
  nova: 'service_user',
};

const templateSections: Readonly<Record<string, typeof cinderTemplateSections>> = {
  cinder: cinderTemplateSections,
  manila: { cephfs: 'DEFAULT' },
};

/** Maps the release code names that Nova uses to version numbers. */
const versionByCodename: Readonly<Record<string, string>> = { Caracal: '2024.1', Epoxy: '2025.1', Gazpacho: '2026.1' };

interface ReleaseReport {
  readonly missing: readonly string[];
  /**
   * One entry per generated configuration file. It holds the package that reads the file and the options that the file
   * sets, except those that the authentication plugin of their section declares.
   */
  readonly optionKeys: readonly (readonly [string, readonly OsloOptionName[]])[];
  readonly python: string;
  readonly oldestSupportedRelease: string;
}

let renderedObjects: RenderedCloud;
beforeAll(async () => void (renderedObjects = await renderCloud('standalone')));

describe.each(Object.entries(supportedReleases))('OpenStack %s', (name, release) => {
  let report: ReleaseReport;
  beforeAll(async () => {
    const command = [pythonPathForRelease(name), new URL('releases.py', import.meta.url).pathname];
    const { code, stdout, stderr } = await runSubprocess(command, JSON.stringify(buildQuery()));
    if (code !== 0) throw new Error(stderr);
    report = JSON.parse(stdout) as ReleaseReport;
  });

  it('provides every executable, WSGI application and file that the Pods need to start', () => {
    expect(report.missing).toEqual([]);
  });

  it('declares every option that the operator sets, except the known unlisted options', async () => {
    const known = new Map<string, Set<string>>();
    for (const service of new Set(Object.values(packageByConfigFile)))
      known.set(service, qualifiedNames(await listPackageOptions(name, service)));
    const isListed = (service: string, [section, key]: OsloOptionName): boolean =>
      [section, templateSections[service]?.[section] ?? section].some(
        (each) => known.get(service)?.has(`${each}/${key}`) === true,
      );
    const unknown = report.optionKeys.flatMap(([service, options]) =>
      options
        // Octavia 2025.1 does not list its keystoneauth1 options for Neutron. Nova lists the same ones.
        .filter((option) => !isListed(service === 'octavia' && option[0] === 'neutron' ? 'nova' : service, option))
        .map((option) => option.join('/')),
    );
    const expected = unlistedOptions.filter(([, , releases = [name]]) => releases.includes(name));
    expect([...new Set(unknown)].toSorted()).toEqual(expected.map(([option]) => option).toSorted());
  });

  it('matches the Python version and the oldest compute release in the release table', () => {
    expect(report.python).toBe(release.minPythonVersion);
    expect(versionByCodename[report.oldestSupportedRelease]).toBe(release.oldestComputeRelease);
  });
});

function qualifiedNames(options: PackageOptionList): Set<string> {
  return new Set(options.map(([section, key]) => `${section}/${key}`));
}

function buildQuery() {
  const commands = renderedObjects.pods
    .flatMap(([, { containers }]) => containers.flatMap(({ command = [] }) => command))
    .join('\n');
  const programs = [...commands.matchAll(/\/var\/lib\/kolla\/venv\/bin\/([-\w]+)/g)].map(([, program = '']) => program);
  // The operator provides the module of Designate, which calls this function.
  const applications = listWsgiApplications(renderedObjects).map((each) =>
    each === 'designate_wsgi:application' ? 'designate.api.wsgi:init_application()' : each,
  );
  expect(Math.min(new Set(programs).size, applications.length)).toBeGreaterThan(5);
  const files = [...renderedObjects.secrets.values()].flatMap((data) =>
    Object.entries(data).flatMap(([file, text]) =>
      packageByConfigFile[file] === undefined ? [] : [[packageByConfigFile[file], text]],
    ),
  );
  expect(new Set(files.map(([reader]) => reader))).toEqual(new Set(Object.values(packageByConfigFile)));
  return {
    commands: [...new Set(programs)].filter((program) => !kollaPrograms.has(program)),
    applications,
    files,
    etc: requiredEtcFiles,
  };
}
