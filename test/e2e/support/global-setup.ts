import { buildOperatorImage, stopNode, takeOverCluster } from './node.ts';

/** Builds the operator image once for all test files, and stops the node after the last one. */
export default function setup(): () => void {
  buildOperatorImage('.');
  // The cluster of an aborted run has an outdated operator.
  takeOverCluster();
  return stopNode;
}
