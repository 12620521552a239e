import { expect, it, onTestFinished } from 'vitest';
import { mariadbOptionGroups } from '../../src/machines/openstack/kinds/mariadb/tuning.ts';
import { MariaDBTestServer } from './mariadb-server.ts';

/** Each pair is a value in `extraConfig` and the value that MariaDB reports. An option gets the first that is valid. */
const samples = [
  ['20M', '20971520'],
  ['ON', 'ON'],
  ['2', '2'],
] as const;
/** Values for the options for which the sample is too low. */
const largerValues: Readonly<Record<string, string>> = {
  max_connections: '50',
  table_open_cache: '100',
  table_definition_cache: '500',
  innodb_io_capacity: '300',
  innodb_io_capacity_max: '3000',
  wait_timeout: '600',
  connect_timeout: '20',
  net_read_timeout: '40',
  net_write_timeout: '70',
  lock_wait_timeout: '600',
};

it('MariaDB runs with the derived buffer pool size and with every option that extraConfig accepts', async () => {
  const options = mariadbOptionGroups.flatMap(({ keys, pattern }) =>
    // The Galera provider reads the options that have a dot.
    keys
      .filter((key) => !key.includes('.') && key !== 'innodb_buffer_pool_size')
      .map((key) => {
        const [value, reported] = samples.find(([sample]) => pattern.test(sample)) ?? [];
        return { key, value: largerValues[key] ?? value, reported: largerValues[key] ?? reported };
      }),
  );
  const server = await MariaDBTestServer.start('pw', undefined, {
    resources: { requests: { memory: '1Gi' } },
    extraConfig: options.map(({ key, value }) => ({ key, value })),
  });
  onTestFinished(() => server.stop());
  const variables = Object.fromEntries((await server.query('SHOW GLOBAL VARIABLES')).map((row) => row.split('\t')));
  expect(variables).toMatchObject({
    innodb_buffer_pool_size: String(256 * 2 ** 20),
    ...Object.fromEntries(options.map(({ key, reported }) => [key, reported])),
  });
});
