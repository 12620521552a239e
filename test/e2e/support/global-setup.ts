import { buildOperatorImage } from './node.ts';

/** Builds the operator image once for all test files. */
export default function setup(): void {
  buildOperatorImage('.');
}
