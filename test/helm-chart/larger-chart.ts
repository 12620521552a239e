import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseDocument } from 'yaml';
import { chartPath } from './helm.ts';
import { allServices } from '../support/services.ts';

/**
 * Copies the chart to `target` and adds copies of Heat until it has `count` services. Each copy has a CRD and a section
 * in the control plane CRD. Returns the names of the added CRDs.
 */
export function createChartWithServices(target: string, count: number): string[] {
  cpSync(chartPath, target, { recursive: true });
  const [heatFile = ''] = globSync(join(target, '**/heats.yaml'));
  const heat = readFileSync(heatFile, 'utf8');
  const controlPlaneFile = join(dirname(heatFile), 'openstackcontrolplanes.yaml');
  const controlPlane = parseDocument(readFileSync(controlPlaneFile, 'utf8'));
  const sections = ['spec', 'versions', 0, 'schema', 'openAPIV3Schema', 'properties', 'spec', 'properties'];
  const names: string[] = [];
  for (let index = allServices.length; index < count; index++) {
    const name = `extra${index}`;
    const rename = (text: string): string => text.replaceAll('heat', name).replaceAll('Heat', `Extra${index}`);
    writeFileSync(join(dirname(heatFile), `${name}s.yaml`), rename(heat));
    controlPlane.setIn(
      [...sections, name],
      JSON.parse(rename(JSON.stringify(controlPlane.getIn([...sections, 'heat'])))),
    );
    names.push(`${name}s.openstack.k8s.io`);
  }
  writeFileSync(controlPlaneFile, controlPlane.toString({ lineWidth: 0 }));
  return names;
}
