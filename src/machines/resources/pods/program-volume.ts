import type { V1Container, V1PodSpec } from '@kubernetes/client-node';
import { listProgramFiles, programDirectory, type ProgramFile } from '../../engine/programs.ts';

const name = 'programs';

interface PodTemplate {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec: V1PodSpec;
}

/**
 * Returns the Pod or Pod template with the files of the Python programs that its containers name. The files are
 * annotations that a downward API volume projects, so each Pod keeps the code of its own template (ADR 22).
 */
export function withPrograms<Template extends PodTemplate>(template: Template): Template {
  const { metadata, spec } = template;
  const used = new Set<ProgramFile>();
  const mount = (container: V1Container): V1Container => {
    const files = listProgramFiles(JSON.stringify(container));
    if (files.length === 0) return container;
    for (const file of files) used.add(file);
    const { volumeMounts = [] } = container;
    return { ...container, volumeMounts: [...volumeMounts, { name, mountPath: programDirectory, readOnly: true }] };
  };
  const [containers, initContainers] = [spec.containers.map(mount), spec.initContainers?.map(mount)];
  if (used.size === 0) return template;
  const files = [...used].sort((a, b) => (a.path < b.path ? -1 : 1));
  const items = files.map(({ path, annotation }) => ({
    path,
    fieldRef: { apiVersion: 'v1', fieldPath: `metadata.annotations['${annotation}']` },
  }));
  const texts = Object.fromEntries(files.map(({ annotation, text }) => [annotation, text]));
  const volumes = [...(spec.volumes ?? []), { name, downwardAPI: { defaultMode: 0o444, items } }];
  return {
    ...template,
    metadata: { ...metadata, annotations: { ...metadata.annotations, ...texts } },
    spec: { ...spec, containers, ...(initContainers && { initContainers }), volumes },
  };
}
