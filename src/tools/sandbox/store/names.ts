import type { ResourceType } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';

/** The names that kubectl accepts for a type in addition to its plural. */
export interface ResourceTypeNames {
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
}

export function builtInTypeNames({ kind }: ResourceType): ResourceTypeNames {
  return { singular: kind.toLowerCase(), shortNames: SHORT_NAMES[kind] ?? [], categories: CATEGORIES[kind] ?? [] };
}

/** Returns the names that kubectl accepts for a custom resource type, from the CRD's `spec.names`. */
export function crdTypeNames(definition: object): ResourceTypeNames {
  const names = recordAt(definition, 'spec', 'names');
  return {
    singular: String(names['singular'] ?? String(names['kind']).toLowerCase()),
    shortNames: (names['shortNames'] ?? []) as string[],
    categories: (names['categories'] ?? []) as string[],
  };
}

const SHORT_NAMES: Readonly<Record<string, readonly string[]>> = {
  ConfigMap: ['cm'],
  CronJob: ['cj'],
  CustomResourceDefinition: ['crd', 'crds'],
  DaemonSet: ['ds'],
  Deployment: ['deploy'],
  Event: ['ev'],
  HorizontalPodAutoscaler: ['hpa'],
  Ingress: ['ing'],
  LimitRange: ['limits'],
  Namespace: ['ns'],
  NetworkPolicy: ['netpol'],
  Node: ['no'],
  PersistentVolume: ['pv'],
  PersistentVolumeClaim: ['pvc'],
  Pod: ['po'],
  PodDisruptionBudget: ['pdb'],
  ReplicaSet: ['rs'],
  ReplicationController: ['rc'],
  ResourceQuota: ['quota'],
  Service: ['svc'],
  ServiceAccount: ['sa'],
  StatefulSet: ['sts'],
  StorageClass: ['sc'],
};

const ALL_CATEGORY = ['all'];
const CATEGORIES: Readonly<Record<string, readonly string[]>> = {
  CustomResourceDefinition: ['api-extensions'],
  DaemonSet: ALL_CATEGORY,
  Deployment: ALL_CATEGORY,
  Job: ALL_CATEGORY,
  Pod: ALL_CATEGORY,
  ReplicaSet: ALL_CATEGORY,
  Service: ALL_CATEGORY,
  StatefulSet: ALL_CATEGORY,
};
