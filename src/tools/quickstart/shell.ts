/** Formats the commands that a user copies from the output of the sandbox and the quickstart. */
import { distribution } from '../../entry/distribution.ts';
import { quoteShellWord } from '../../kube/sanitize.ts';

export const quote = (text: string): string => (/^[\w@:./=-]+$/.test(text) ? text : quoteShellWord(text));

export const exportPluginPath = `export PATH=${quote(distribution.pluginDirectory)}:"$PATH"`;
