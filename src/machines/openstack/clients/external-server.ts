/** A MariaDB or MySQL server that the operator does not run: its spec, its identity and its script (ADR 14). */

import * as z from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import { asset } from '../../engine/asset.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { patternStringField, secretNameField, withoutTrailingDot } from '../../resources/field-validation.ts';
import { reportResultScript } from '../../resources/pods/result.ts';

export const mysqlPort = 3306;

/** The field `spec.external` of a MariaDB. */
export const externalServerField = z
  .strictObject({
    host: patternStringField(
      253,
      /^[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?\.?$/,
      'host must be a hostname or an IPv4 address without a port, such as db.example.org',
    )
      .overwrite(withoutTrailingDot)
      .describe(
        "Hostname or IPv4 address of the server that accepts writes. The server's certificate must contain it. A change must be confirmed with the openstack.k8s.io/accept-data annotation.",
      ),
    port: z.int().min(1).max(65_535).default(mysqlPort).describe('TCP port of the server. Defaults to 3306.'),
    user: patternStringField(
      80,
      /^[A-Za-z0-9_][-A-Za-z0-9_.@]*$/,
      'user must contain only letters, digits and the characters _ - . @',
    ).describe('Name of the administrative account, which creates the databases and the users of the services.'),
    secretName: secretNameField().describe(
      'Name of a Secret that contains the password of the administrative account in the key `password`.',
    ),
    caSecretName: secretNameField().describe(
      "Name of a Secret that contains the CA certificates of the server's certificate in the key `ca.crt`. All connections use TLS.",
    ),
  })
  .optional()
  .describe(
    'Existing server (MariaDB 10.11 or later, or MySQL 8.4 or later) that stores the databases. If set, the operator runs no database server and backs up only keys. The image and the Pod settings then apply to the Pods that check and prepare the server. Cannot be added to or removed from an existing resource.',
  );

export type ExternalServer = NonNullable<z.output<typeof externalServerField>>;

/** Returns `spec.external` of a MariaDB resource, or undefined if the operator runs the server. */
export function externalServerOf(mariadb: KubeObject | undefined): ExternalServer | undefined {
  const resource: StoredResource<{ external: ExternalServer }> | undefined = mariadb;
  const external = resource?.spec?.external;
  // The clients compare the name with the certificate as it is written.
  return external && { ...external, host: withoutTrailingDot(external.host) };
}

/** Returns the external server that stores the databases of a service, if there is one. */
export function getExternalServer<Spec>(scope: RenderContext<Spec>): ExternalServer | undefined {
  return externalServerOf(scope.dependency('database').object);
}

/**
 * Returns the data ID of the databases that `owner` has on a server. It changes with the address, so that the services
 * use another server only after a confirmation.
 *
 * @param owner Letters and digits that identify one MariaDB resource and the successors that adopt its retained data.
 */
export function formatExternalDataID(owner: string, { host, port }: ExternalServer): string {
  return `external-${owner}-${unkeyedHash(host)}-${port}`;
}

/** Returns the parts of a data ID, or undefined if it identifies a volume. */
export function parseExternalDataID(dataID = ''): { readonly owner: string; readonly port: number } | undefined {
  const [, owner, port] = /^external-(\w+)-\w+-(\d+)$/.exec(dataID) ?? [];
  return owner === undefined ? undefined : { owner, port: Number(port) };
}

/** Returns true if a data ID belongs to the address of `server`. Without a server, the ID must identify a volume. */
export function isDataIDOfServer(dataID: string, server: ExternalServer | undefined): boolean {
  const { owner } = parseExternalDataID(dataID) ?? {};
  if (owner === undefined || server === undefined) return owner === undefined && server === undefined;
  return dataID === formatExternalDataID(owner, server);
}

/** Returns the port of the external server that the Pods of a service use. An unconfirmed change does not affect it. */
export function getExternalServerPort<Spec>(scope: RenderContext<Spec>): number | undefined {
  return parseExternalDataID(scope.checkpoint.dataID)?.port ?? getExternalServer(scope)?.port;
}

const script = reportResultScript + asset(import.meta.url, '../database/scripts/external_server.sh');

/** Returns the command that runs `external_server.sh`, which describes the arguments. */
export function externalServerCommand(
  action: 'check' | 'create' | 'update' | 'drop',
  ...args: readonly string[]
): string[] {
  return ['bash', '-c', script, 'external_server.sh', action, ...args];
}
