import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { renderTestReport, type TestReport } from './page.ts';

/**
 * Writes a report to `NAME.html` in `directory`, and returns the absolute path. Does nothing if `directory` is empty, or
 * if neither it nor `MODEL_REPORT_DIR` is set. Throws if the file cannot be written.
 */
export function writeTestReport(
  name: string,
  report: TestReport,
  directory = process.env['MODEL_REPORT_DIR'],
): string | undefined {
  if (directory === undefined || directory === '') return undefined;
  const file = resolve(directory, `${name.replaceAll(/\W+/g, '-')}.html`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, renderTestReport(report));
  return file;
}
