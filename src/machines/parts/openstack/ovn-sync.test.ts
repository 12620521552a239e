import { describe, expect, it } from 'vitest';
import { mariadbSaying, scopeWith } from '../../../../test/support/scope.ts';
import { learn, type Key } from '../../engine/ledger.ts';
import { acceptedNetworks, networksJob } from './ovn-sync.ts';

const child = networksJob(() => ({ name: 'ovn-sync', image: 'i', user: 1, command: ['sync'], mounts: [] }));

function given(record: Key | undefined, northbound?: string, database: object = { dataID: 'd1' }) {
  return scopeWith({
    kind: 'Neutron',
    record: { dataID: 'd1', jobs: record === undefined ? {} : { 'ovn-sync': record } },
    peers: {
      database: mariadbSaying(database),
      network: mariadbSaying(northbound === undefined ? {} : { dataID: northbound }),
    },
  });
}

describe('the Job that puts networks back into OVN', () => {
  const known = { database: 'd1', northbound: 'n1' };

  it('does not run where nothing is on record, and learns what is there: no upgrade of the operator runs it', () => {
    const found = child.look(given(undefined, 'n1'));
    expect(found).toMatchObject({ is: 'ready', settled: true, learned: { jobs: { 'ovn-sync': known } } });
    expect(found.due).toBeUndefined();
    expect(child.look(given(undefined)).learned).toBeUndefined();
  });

  it.each([
    { what: 'it is the data on record', says: 'n1' },
    { what: 'OVN does not say which data it has', says: undefined },
  ])('does not run where $what', ({ says }) => {
    expect(child.look(given(known, says))).toMatchObject({ is: 'ready', settled: true });
    expect(child.look(given(known, says)).due).toBeUndefined();
  });

  it('runs where OVN has other data than the one on record', () => {
    const found = child.look(given(known, 'n2'));
    expect(found).toMatchObject({ is: 'lost', settled: false, due: { verb: 'create' } });
    expect(found.message).toContain('northbound');
  });

  it.each(['restored', 'empty'])('runs where a person has accepted other data of MariaDB as %s', (as) => {
    const database = { dataID: 'd2', acceptedData: `d2=${as}` };
    for (const record of [known, undefined]) {
      const scope = given(record, 'n1', database);
      const { dataID, jobs } = learn(scope.record, acceptedNetworks(scope) ?? {});
      expect(dataID).toBe('d2');
      const after = { ...scope, record: { ...scope.record, dataID, jobs } };
      expect(child.look(after as typeof scope)).toMatchObject({ is: 'lost', due: { verb: 'create' } });
    }
    expect(acceptedNetworks(given(known, 'n1'))?.jobs).toBeUndefined();
  });
});
