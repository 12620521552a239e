import { DefaultReporter, type TestModule } from 'vitest/node';

/** Prints only the failures and the totals. Unlike Vitest's `minimal` reporter, it shows the progress in a terminal. */
export default class SummaryReporter extends DefaultReporter {
  protected override printTestModule(file: TestModule): void {
    if (file.state() === 'failed') super.printTestModule(file);
  }
}
