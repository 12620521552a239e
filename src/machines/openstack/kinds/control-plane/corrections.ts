/** The fields of a control plane that a user can correct while their component has never started (ADR 9). */

import { listCorrectableFields, readField, type ProtectedField } from '../../../engine/protected-field.ts';
import { getBySuffix, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { warning, type Finding } from '../../../engine/status/problem.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import { hasStoredObjects, readFirstStart } from '../../../resources/data/first-start.ts';
import { clusterEnabledFields } from '../../config/availability.ts';
import { isExistingDatabase } from '../../database/first-use.ts';
import { specRelease } from '../../upgrade/releases.ts';
import { regionField } from '../keystone/index.ts';
import { mariadb } from '../mariadb/index.ts';
import { currentComponentRelease, hasBeenDeployed, type ControlPlaneComponent } from './component-resource.ts';
import { publicNameFields } from './public-endpoints-spec.ts';
import { sectionOf, type ComponentSection, type ControlPlaneSpec } from './spec.ts';
import { externalServerOf } from '../../clients/external-server.ts';

type Scope = RenderContext<ControlPlaneSpec>;
type Component = ControlPlaneComponent<ControlPlaneSpec>;

const clusterFlags: readonly string[] = Object.values(clusterEnabledFields);

/** Returns true if the status of MariaDB, RabbitMQ, Memcached or OVN proves that the server has never started. */
export function hasNeverStarted(server: StoredResource | undefined): boolean {
  const record = server && (readFirstStart(server, 'server') ?? readFirstStart(server, 'nb-db'));
  return record !== undefined && record.phase !== 'Started';
}

/** Returns true if the control plane has never created the component, and finds no data of an earlier one. */
export function isNewComponent(scope: Scope, component: Pick<Component, 'id' | 'kind'>): boolean {
  const owner = { kind: component.kind.type.kind, name: managedResourceName(scope, component.id) };
  return currentComponentRelease(scope, component) === undefined && !hasStoredObjects(scope, owner);
}

function hasNewDatabase(scope: Scope): boolean {
  const live = getBySuffix(scope, mariadb.type, 'mariadb');
  if (readField(scope.cr.spec, 'mariadb.external') !== undefined) return false;
  return live === undefined ? isNewComponent(scope, { id: 'mariadb', kind: mariadb }) : !isExistingDatabase(live);
}

/** Returns true if the component accepts any value of its field. */
function isOpen(scope: Scope, component: Component, { path }: ProtectedField): boolean {
  const live = getBySuffix(scope, component.kind.type, component.id);
  if (live !== undefined) return listCorrectableFields(live).includes(path);
  const usesDatabase = component.kind === mariadb || component.kind.plan.dependencies?.['database'] !== undefined;
  return isNewComponent(scope, component) && (!usesDatabase || hasNewDatabase(scope));
}

/** Returns true if the component has started before it got a correction, so that the user must be able to revert it. */
function isTooLate(scope: Scope, component: Component, { path, allows }: ProtectedField): boolean {
  const live = getBySuffix(scope, component.kind.type, component.id);
  return live !== undefined && allows?.(readField(live.spec, path), readField(component.spec(scope), path)) === false;
}

/** Returns the protected fields of a control plane, and the function that lists the correctable ones. */
export function defineCorrections(sections: readonly ComponentSection[], components: readonly Component[]) {
  const ofComponents = components.flatMap((component) =>
    (component.kind.plan.protectedFields ?? []).map((field) => ({ component, field })),
  );
  const flags = ofComponents.filter(({ field }) => clusterFlags.includes(field.path));
  const entries = ofComponents.flatMap(({ component, field }) => {
    if (clusterFlags.includes(field.path) || field.path === 'mariadbRef') return [];
    const within = sections.find(({ id }) => id === component.id)?.section ?? '';
    // The public names are in use once Keystone has its catalog.
    const own =
      field === regionField ? [field, ...publicNameFields] : [{ ...field, path: `${within}.${field.path}`, within }];
    return own.map((exposed) => ({ component, field, exposed }));
  });
  const listCorrectable = (scope: Scope): string[] => {
    const isEnabled = ({ component }: { component: Component }): boolean => component.isEnabled(scope.cr.spec);
    const listed = listCorrectableFields(scope.cr);
    const open = entries
      .filter(isEnabled)
      .filter(
        ({ component, field, exposed }) =>
          isOpen(scope, component, field) || (listed.includes(exposed.path) && isTooLate(scope, component, field)),
      );
    const mayBecomeSingle =
      scope.cr.spec.availability === 'HA' &&
      flags.filter(isEnabled).every(({ component, field }) => {
        const live = getBySuffix(scope, component.kind.type, component.id);
        if (live === undefined) return isNewComponent(scope, component);
        return externalServerOf(live) !== undefined || isOpen(scope, component, field);
      });
    return [...(mayBecomeSingle ? ['availability'] : []), ...open.map(({ exposed }) => exposed.path)];
  };
  return {
    protectedFields: entries.map(({ exposed }) => exposed),
    status: (scope: Scope) => {
      const correctableFields = listCorrectable(scope);
      return correctableFields.length === 0 ? {} : { correctableFields };
    },
  };
}

/** Names the field to set for each server that has not become Ready, but cannot follow the control plane's release. */
export function listKeptReleases(scope: Scope, servers: readonly ComponentSection[], target: string): Finding[] {
  return servers.flatMap(({ kind, id, section }) => {
    const live = getBySuffix(scope, kind.type, id);
    const [release, own] = [specRelease(live), sectionOf(scope.cr.spec, section)];
    if (live?.status === undefined || hasBeenDeployed(live) || hasNeverStarted(live)) return [];
    if (release === target || (own?.release ?? own?.image) !== undefined) return [];
    const subject = { kind: live.kind, name: live.metadata.name };
    const message = `${subject.kind}/${subject.name} keeps release ${release}, because it may have stored data. To use release ${target}, set spec.${section}.release`;
    return { id: `release/${id}`, reason: 'ReleaseKept', message, subject, ...warning };
  });
}
