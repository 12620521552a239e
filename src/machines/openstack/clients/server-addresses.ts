import type { RenderContext } from '../../engine/render-context.ts';
import { externalServerOf, mysqlPort } from './external-server.ts';
import { amqpsPort } from './messaging.ts';

/** Returns the `host:port` of a Service in the namespace of the custom resource. */
export function serviceAddress({ namespace }: { readonly namespace: string }, service: string, port: number): string {
  return `${service}.${namespace}.svc:${port}`;
}

/**
 * Maps each kind to its Services, as pairs of a name suffix and a port. Memcached is omitted, because a service works
 * without its cache. The APIs are omitted, because their network policies allow all clients.
 */
const servicesByKind: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  MariaDB: { '': mysqlPort },
  RabbitMQ: { '': amqpsPort },
  OVNNetwork: { '-nb-db': 6641, '-sb-db': 6642 },
};

/** Returns the addresses of the MariaDB, RabbitMQ and OVN servers among the named dependencies. */
export function dependencyServers<Spec>(scope: RenderContext<Spec>, ...dependencies: readonly string[]): string[] {
  return dependencies.filter(scope.hasDependency).flatMap((dependency) => {
    const { kind, name, object } = scope.dependency(dependency);
    const external = kind === 'MariaDB' ? externalServerOf(object) : undefined;
    if (external !== undefined) return `${external.host}:${external.port}`;
    return Object.entries(servicesByKind[kind] ?? {}).map(([suffix, port]) =>
      serviceAddress(scope, name + suffix, port),
    );
  });
}
