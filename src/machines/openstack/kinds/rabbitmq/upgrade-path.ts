/** Selects the image that a broker runs on its way to the requested version (ADR 11). */

import * as z from 'zod';
import { cachedPerContext, type RenderContext } from '../../../engine/render-context.ts';
import { explainMissingPin } from '../../pods/image-tags.ts';
import { imageFor, kollaImage } from '../../pods/images.ts';
import { isOlderVersion, readVersionHistory, serverSpecPath } from '../../upgrade/downgrade-guard.ts';
import { desiredRelease, releaseInImageTag, type ImageSpec } from '../../upgrade/releases.ts';
import {
  findReleaseWith,
  findRequiredVersion,
  serverVersionOfImage,
  toServerVersion,
} from '../../upgrade/server-versions.ts';
import { isCheckSkipped } from '../../../resources/workloads/change-checks.ts';
import { specReplicas, statefulSetRolloutStatus, workloadImage } from '../../../resources/workloads/rollout.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';

export type BrokerSpec = ImageSpec & { readonly replicas: number };
type Scope = RenderContext<BrokerSpec>;

/** The last version whose feature flags the operator has enabled. */
export const flagsVersionEntry = defineEntry('feature-flags-version', 'data', z.string());
/** The last desired image that a member has started. */
export const startedImageEntry = defineEntry('server-image', 'data', z.string());

interface UpgradeStep {
  /** The desired image of the members at this point. */
  readonly image: string;
  /**
   * Undefined unless an upgrade is in progress.
   *
   * - `preparing`: the members keep their version.
   * - `starting`: `image` has the next version, which no member has started.
   * - `finishing`: a member may have started the new version, whose feature flags are still disabled.
   */
  readonly phase?: 'preparing' | 'starting' | 'finishing';
  /** True if the feature flags of the version of `image` must be enabled next. */
  readonly needsFlags?: boolean;
  /** The reason why the requested version cannot be reached. */
  readonly rejection?: string;
}

export const requestedImage = (scope: Scope): string => imageFor(scope, 'rabbitmq');
export const versionOf = (image: string | undefined): string | undefined => serverVersionOfImage('RabbitMQ', image);

/** Returns the current step of the upgrade. If either version is unknown, the members get the requested image. */
export const getUpgradeStep = cachedPerContext((scope: Scope): UpgradeStep => {
  const requested = requestedImage(scope);
  const [target, broker] = [versionOf(requested), observeBroker(scope)];
  if (target === undefined || broker === undefined || isCheckSkipped(scope, 'upgrade')) return { image: requested };
  if (isOlderVersion(target, broker.version)) {
    const spec = serverSpecPath(scope);
    const rejection = `RabbitMQ ${target} cannot read the data of RabbitMQ ${broker.version}. Set ${spec}.release or ${spec}.image back to version ${broker.version} or later`;
    return { image: requested, rejection };
  }
  if (target === broker.version) return selectStep(scope, { ...broker, image: requested }, undefined);
  const required = findRequiredVersion(scope, 'RabbitMQ', broker.version, target);
  if (required === undefined) return selectStep(scope, broker, requested);
  const next = findDefaultImage(scope, required.version);
  return next === undefined ? { image: requested, rejection: required.message } : selectStep(scope, broker, next);
});

interface Broker {
  /** The newest version that may have written to the volumes. */
  readonly version: string;
  /** An image of that version, if one is known. */
  readonly image: string | undefined;
  /** False while a fault, scaling or another rollout affects the members. */
  readonly canUpgrade: boolean;
}

function selectStep(scope: Scope, { version, image, canUpgrade }: Broker, next: string | undefined): UpgradeStep {
  if (image === undefined) {
    const rejection = `RabbitMQ ${version} must enable its feature flags before the upgrade, but its image is unknown. Set ${serverSpecPath(scope)}.image to version ${version} first`;
    return { image: requestedImage(scope), rejection };
  }
  if (scope.cr.spec.replicas === 0) return { image };
  const flagsVersion = flagsVersionEntry.read(scope.checkpoint);
  if (isOlderVersion(flagsVersion, version))
    return { image: selectCurrentBuild(scope, image, version), phase: 'finishing', needsFlags: true };
  if (next === undefined) return { image };
  const needsFlags = flagsVersion !== version;
  return needsFlags || !canUpgrade ? { image, phase: 'preparing', needsFlags } : { image: next, phase: 'starting' };
}

/** Applies a changed pin to an unfinished step, so that a user can replace a broken build of an intermediate version. */
function selectCurrentBuild(scope: Scope, image: string, version: string): string {
  const current = findDefaultImage(scope, version) ?? image;
  const isSameRelease = releaseInImageTag(current) === releaseInImageTag(image);
  return isSameRelease && explainMissingPin(current) === undefined ? current : image;
}

function observeBroker(scope: Scope): Broker | undefined {
  const { claims, live, started, applied, startedImages } = readVersionHistory(scope, 'server', scope.name);
  const { checkpoint } = scope;
  const template = live && workloadImage(live);
  const recorded = [startedImageEntry.read(checkpoint), checkpoint.completed['server']].flatMap((image) => image ?? []);
  const used = [...recorded, ...startedImages];
  // An image without a version may have upgraded the data, so returning to a recorded version could be a downgrade.
  if (claims.length === 0 || used.some((image) => versionOf(image) === undefined)) return undefined;
  const versions = [...started, ...applied].flatMap((each) => toServerVersion('RabbitMQ', each) ?? []);
  const version = versions.find((each) => !versions.some((other) => isOlderVersion(each, other)));
  if (version === undefined) return undefined;
  const isStable =
    live !== undefined && specReplicas(live) === scope.cr.spec.replicas && statefulSetRolloutStatus(live).complete;
  return {
    version,
    image: [...recorded, template].find((image) => versionOf(image) === version) ?? findDefaultImage(scope, version),
    canUpgrade: isStable || isOlderVersion(version, versionOf(template)),
  };
}

/** Returns the operator's image for a version. A user who chooses the image must also choose the intermediate ones. */
function findDefaultImage(scope: Scope, version: string): string | undefined {
  const release = findReleaseWith('RabbitMQ', version);
  const isDefault = requestedImage(scope) === kollaImage(scope, 'rabbitmq', desiredRelease(scope));
  const image = release !== undefined && isDefault ? kollaImage(scope, 'rabbitmq', release) : undefined;
  return versionOf(image) === version ? image : undefined;
}
