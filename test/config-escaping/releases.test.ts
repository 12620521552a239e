import { beforeAll, describe, expect, it } from 'vitest';
import { releases } from '../../src/machines/parts/data/releases.ts';
import { applicationsOf, rendered, type Rendered } from '../support/rendered.ts';
import { type Listed, optionsOf, type Place, pythonOf } from './listed.ts';
import { run } from './program.ts';

/** Kolla installs these besides the services. */
const others = new Set(['python3', 'uwsgi']);

/** The package that reads each file. */
const readers: Readonly<Record<string, string>> = {
  'keystone.conf': 'keystone',
  'glance-api.conf': 'glance',
  'placement.conf': 'openstack-placement',
  'neutron.conf': 'neutron',
  'nova.conf': 'nova',
  'nova-compute.conf': 'nova',
  'barbican.conf': 'barbican',
};

/** What the services read below /etc, and has to be in their images. */
const etc = [
  'nova/api-paste.ini',
  'neutron/api-paste.ini',
  'glance/glance-api-paste.ini',
  'barbican/barbican-api-paste.ini',
  ...['nova', 'neutron'].map((name) => `${name}/rootwrap.conf`),
];

/** What no list of a package has, though it is read: why. */
const unlisted: readonly (readonly [place: string, why: string])[] = [
  ['service_user/region_name', 'an option of keystoneauth1, of whoever is asked'],
  ['manila/endpoint_override', 'an option of keystoneauth1, of whoever is asked'],
  ['os_glance_staging_store/filesystem_store_datadir', 'a section that Glance makes for itself'],
  ['os_glance_tasks_store/filesystem_store_datadir', 'a section that Glance makes for itself'],
];

/** Releases by the names that Nova calls them. */
const named: Readonly<Record<string, string>> = { Caracal: '2024.1', Epoxy: '2025.1', Gazpacho: '2026.1' };

interface Found {
  readonly missing: readonly string[];
  /** Package → the places that are set in files of ours. */
  readonly written: readonly (readonly [string, readonly Place[]])[];
  readonly python: string;
  readonly oldest: string;
}

let all: Rendered;
beforeAll(async () => void (all = await rendered()));

describe.each(Object.entries(releases))('OpenStack %s', (name, release) => {
  let found: Found;
  beforeAll(async () => {
    const program = [pythonOf(name), new URL('releases.py', import.meta.url).pathname];
    const { code, stdout, stderr } = await run(program, JSON.stringify(asked()));
    if (code !== 0) throw new Error(stderr);
    found = JSON.parse(stdout) as Found;
  });

  it('has every program, application and file that the Pods of all kinds start with', () => {
    expect(found.missing).toEqual([]);
  });

  it('knows every option that is written, but for those that it lists nowhere', async () => {
    const known = new Map<string, Set<string>>();
    for (const service of new Set(Object.values(readers))) known.set(service, placesIn(await optionsOf(name, service)));
    const unknown = found.written.flatMap(([service, places]) =>
      places.map((place) => place.join('/')).filter((place) => known.get(service)?.has(place) !== true),
    );
    expect([...new Set(unknown)].toSorted()).toEqual(unlisted.map(([place]) => place).toSorted());
  });

  it('is as the table says', () => {
    expect(found.python).toBe(release.python);
    expect(named[found.oldest]).toBe(release.oldestComputes);
  });
});

function placesIn(listed: Listed): Set<string> {
  return new Set(listed.map(([section, key]) => `${section}/${key}`));
}

function asked() {
  const commands = all.pods
    .flatMap(([, { containers }]) => containers.flatMap(({ command = [] }) => command))
    .join('\n');
  const programs = [...commands.matchAll(/\/var\/lib\/kolla\/venv\/bin\/([-\w]+)/g)].map(([, program = '']) => program);
  const applications = applicationsOf(all);
  expect(Math.min(new Set(programs).size, applications.length)).toBeGreaterThan(5);
  const files = [...all.secrets.values()].flatMap((data) =>
    Object.entries(data).flatMap(([file, text]) => (readers[file] === undefined ? [] : [[readers[file], text]])),
  );
  expect(new Set(files.map(([reader]) => reader))).toEqual(new Set(Object.values(readers)));
  return {
    programs: [...new Set(programs)].filter((program) => !others.has(program)),
    applications,
    files,
    etc,
  };
}
