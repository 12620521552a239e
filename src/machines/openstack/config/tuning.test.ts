import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { mariadbOptionGroups, mariadbTuning } from '../kinds/mariadb/tuning.ts';
import { rabbitmqOptionGroups, rabbitmqTuningLines } from '../kinds/rabbitmq/tuning.ts';

it.each([
  { resources: {}, size: '10Gi', expected: ['128M', 1000, '128M'] },
  { resources: { limits: { memory: '512Mi' } }, size: '10Gi', expected: ['128M', 1000, '128M'] },
  { resources: { requests: { memory: 0 }, limits: { memory: '2Gi' } }, size: '10Gi', expected: ['768M', 1000, '256M'] },
  {
    resources: { requests: { memory: '4Gi' }, limits: { memory: '8Gi' } },
    size: '10Gi',
    expected: ['1792M', 1024, '512M'],
  },
  { resources: { requests: { memory: '32Gi' } }, size: '100Gi', expected: ['16128M', 4000, '2048M'] },
  { resources: { requests: { memory: '32Gi' } }, size: '5Gi', expected: ['16128M', 4000, '512M'] },
])('MariaDB derives $expected from $resources and a volume of $size', ({ resources, size, expected }) => {
  const [innodb_buffer_pool_size, max_connections, gcache] = expected;
  expect(mariadbTuning({ resources, storage: { size } })).toEqual({
    server: { innodb_buffer_pool_size, max_connections },
    provider: { 'gcache.size': gcache },
  });
});

it('MariaDB passes Galera provider options from extraConfig to the provider', () => {
  const provider = { 'gcache.size': '1G', 'gcs.fc_limit': '64' };
  const extraConfig = Object.entries(provider).map(([key, value]) => ({ key, value }));
  expect(mariadbTuning({ storage: { size: '10Gi' }, extraConfig })).toEqual({
    server: { innodb_buffer_pool_size: '128M', max_connections: 1000 },
    provider,
  });
});

const override = [{ key: 'vm_memory_high_watermark.absolute', value: '2GB' }];

it.each([
  { spec: {}, watermark: 'relative = 0.6' },
  { spec: { extraConfig: override }, watermark: 'absolute = 2GB' },
])('RabbitMQ has the one watermark $watermark with $spec', ({ spec, watermark }) => {
  expect(rabbitmqTuningLines(spec).filter((line) => line.includes('watermark'))).toEqual([
    `vm_memory_high_watermark.${watermark}`,
  ]);
});

it('the tuning page lists every supported option', () => {
  const page = readFileSync('docs/configure/tuning.md', 'utf8');
  const keys = [...mariadbOptionGroups, ...rabbitmqOptionGroups].flatMap((group) => group.keys);
  expect(keys.filter((key) => !page.includes(`\`${key}\``))).toEqual([]);
});
