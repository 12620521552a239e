import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { HttpExchange } from './run-scenario.ts';

/** The recorded exchanges of a suite, keyed by scenario name. */
export type ConformanceTranscript = Readonly<Record<string, readonly HttpExchange[]>>;

const folder = new URL('./transcripts/', import.meta.url);

export function readTranscript(suiteName: string): ConformanceTranscript {
  return JSON.parse(readFileSync(new URL(`${suiteName}.json`, folder), 'utf8')) as ConformanceTranscript;
}

export function writeTranscript(suiteName: string, transcript: ConformanceTranscript): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(new URL(`${suiteName}.json`, folder), `${JSON.stringify(transcript, null, 1)}\n`);
}
