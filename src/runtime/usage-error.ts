/** An invalid use of the command line. The message explains how to correct it. */
export class UsageError extends Error {}
