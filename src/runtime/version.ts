import manifest from '../../package.json' with { type: 'json' };

/** Version of the operator and the kubectl plugin, which are released together. */
export const { version } = manifest;
