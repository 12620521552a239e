// @module-tag gate
/** The module `paging`, against models of the APIs with two entries per page. identity.test.ts uses the real Keystone. */
import { globSync, readFileSync } from 'node:fs';
import { beforeAll, expect, it } from 'vitest';
import { withPythonModules } from '../../src/machines/engine/asset.ts';
import { pagingModule } from '../../src/machines/openstack/clients/paging-script.ts';
import { runSubprocess } from './subprocess.ts';

const all = 'abcde';
const incomplete = 'IncompleteListError';

/** `by` is the parameter that the API honors. `body` has the other fields of a full page, as a Python expression. */
const apis = [
  { api: 'Keystone with max_db_limit', key: 'projects', by: 'marker', body: '{}', result: all },
  { api: 'Keystone with list_limit', key: 'users', by: 'marker', body: 'truncated', result: all },
  { api: 'Keystone with a tag filter', key: 'projects', by: 'marker', body: '{}', filters: { tags: 'e' }, result: 'e' },
  { api: 'Keystone without paging', key: 'endpoints', by: '', body: 'truncated', result: incomplete },
  { api: 'a truncated LDAP directory', key: 'groups', by: '', body: 'truncated', result: incomplete },
  { api: 'a complete LDAP directory', key: 'groups', by: '', body: '{}', result: 'ab' },
  { api: 'Nova, Neutron, Cinder and Octavia', key: 'ports', by: 'marker', body: '{"ports_links": links}', result: all },
  { api: 'Nova with server groups', key: 'server_groups', by: 'offset', body: '{}', result: all },
  { api: 'Glance', key: 'images', by: 'marker', body: '{"next": url}', result: all },
  { api: 'Barbican', key: 'secrets', by: 'offset', body: '{"next": f"/?offset={start + 2}"}', result: all },
  { api: 'Designate', key: 'zones', by: 'marker', body: '{"links": {"next": url}}', result: all },
  { api: 'Heat', key: 'stacks', by: 'marker', body: '{"links": links}', result: all },
  { api: 'Swift', key: null, by: 'marker', body: '{}', result: all },
];

const program = `
import json, sys
def read(key, by, body, filters={"owner": "a b"}, **_):
    def get(path):
        assert path.startswith("/list?detail=true"), path
        query = dict(parse_qsl(urlsplit(path).query))
        assert query.get("owner") == filters.get("owner"), path
        start = 0 if by not in query else int(query[by]) if by == "offset" else "${all}".index(query[by]) + 1
        page = [{"id": id, "tags": [id]} for id in "${all}"[start : start + 2]]
        url = "https://public.invalid/list?marker=" + (page[-1]["id"] if page else "")
        links = [{"rel": "previous", "href": "/?marker=a"}, {"rel": "next", "href": url}]
        truncated = {"truncated": True, "links": {"next": url}}
        others = eval(body) if len(page) == 2 else {}
        page = [each for each in page if query.get("tags", each["id"]) in each["tags"]]
        return page if key is None else {key: page, **others}
    try:
        return "".join(each["id"] for each in list_all(get, "/list?detail=true", key, **filters))
    except IncompleteListError as error:
        return type(error).__name__
print(json.dumps({each["api"]: read(**each) for each in json.load(sys.stdin)}))
`;

let results: Record<string, string>;
beforeAll(async () => {
  const command = [process.env['TEST_PYTHON'] ?? '', '-c', withPythonModules(pagingModule, program)];
  const { code, stdout, stderr } = await runSubprocess(command, JSON.stringify(apis));
  expect(code, stderr).toBe(0);
  results = JSON.parse(stdout) as typeof results;
});

it.each(apis)('reads all pages or fails with $api', ({ api, result }) => {
  expect(results[api]).toBe(result);
});

it('finds no script that takes a list directly from a response', () => {
  // A GET request whose result is indexed with a plural, such as `get("/ports")["ports"]` or `[kind + "s"]`.
  const listCall = /(?:"GET"|\bget\().*\)\[\s*(?:f?"[^"]+s"|\w+ \+ "s"|collection)\s*\]/g;
  const found = globSync('src/**/*.py').flatMap((path) => readFileSync(path, 'utf8').match(listCall) ?? []);
  // These fields belong to a single object.
  expect(found.filter((call) => !/\["(inventories|usages|status)"\]$/.test(call))).toEqual([]);
});
