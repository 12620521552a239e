import { describe, expect, it } from 'vitest';
import { listProjectedFiles } from '../../../../test/support/projected-files.ts';
import { registerProgram } from '../../engine/programs.ts';
import { withPrograms } from './program-volume.ts';

const shared = { 'example/__init__.py': '# Package.\n', 'example/shared.py': 'value = 1\n' };
const first = registerProgram({ 'first_example.py': 'import example.shared\n', ...shared });
const second = registerProgram({ 'second_example.py': 'import example.shared  # Too.\n', ...shared });

describe('withPrograms', () => {
  it.each([
    { command: ['sh', '-c', `exec python3 ${first} 1`] },
    { env: [{ name: 'MODULES', value: JSON.stringify([first]) }] },
    { readinessProbe: { exec: { command: ['python3', first] } } },
  ])('mounts the files of a program only in the container that names it: %j', (container) => {
    const pod = withPrograms({ metadata: {}, spec: { containers: [{ name: 'a', ...container }, { name: 'b' }] } });
    expect([...listProjectedFiles(pod).keys()]).toEqual([...Object.keys(shared), 'first_example.py']);
    expect(pod.spec.containers).toEqual([
      { name: 'a', ...container, volumeMounts: [{ name: 'programs', mountPath: '/opt/operator', readOnly: true }] },
      { name: 'b' },
    ]);
  });

  it('has one copy of a shared module, which an annotation of the user cannot replace', () => {
    const annotations = { 'python.operator/example.shared.py': 'value = 2\n', team: 'a' };
    const spec = { initContainers: [{ name: 'a', args: [first] }], containers: [{ name: 'b', args: [second] }] };
    const pod = withPrograms({ metadata: { annotations }, spec });
    expect(pod.spec).toMatchObject({ volumes: [{ downwardAPI: { items: { length: 4 } } }] });
    expect(listProjectedFiles(pod).get('example/shared.py')).toBe('value = 1\n');
    expect(pod.metadata.annotations.team).toBe('a');
  });

  it('does not change a Pod without programs', () => {
    const pod = { metadata: {}, spec: { containers: [{ name: 'a', command: ['/opt/operator/unknown.py'] }] } };
    expect(withPrograms(pod)).toBe(pod);
  });
});
