import { resolvePublicUrl } from '../clients/api.ts';

/** The user and the catalog entries of a service, without their hosts. */
export interface Registration {
  /** The service type that clients look up in the catalog, such as `image` or `network`. */
  readonly type: string;
  /** Name of the service and of its user. */
  readonly name: string;
  /**
   * The roles of the service user on the `service` project. The `service` role is required to validate tokens. The
   * `admin` role lets the user change every user and password in Keystone.
   */
  readonly roles: readonly string[];
  /** A former service type that older clients look up. It is registered as a second service with the same URLs. */
  readonly alias?: { readonly type: string; readonly name: string };
  /** Additional services to register in the catalog. Each URL is the scheme, host and port of `url`, plus `path`. */
  readonly otherApis?: readonly { readonly type: string; readonly name: string; readonly path: string }[];
}

/** Returns the catalog entries of a service whose internal URL is `url`, starting with its main API. */
export function listCatalogApis(
  { type, name, alias, otherApis = [] }: Registration,
  url: string,
  publicEndpoint: string | undefined,
): { type: string; name: string; url: string; public: string }[] {
  const { origin, pathname } = new URL(url);
  const others = [...otherApis, ...(alias ? [{ ...alias, path: pathname }] : [])];
  return [{ type, name, url }, ...others.map(({ path, ...api }) => ({ ...api, url: origin + path }))].map((api) => ({
    ...api,
    public: resolvePublicUrl({ publicEndpoint }, api.url),
  }));
}
