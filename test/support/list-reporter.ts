import type { Reporter, TestCase } from 'vitest/node';

const NAME_WIDTH = 62;

/** Prints a line for each test as it ends, with its annotations. */
export class ListReporter implements Reporter {
  onTestCaseResult(test: TestCase): void {
    const { state } = test.result();
    if (state === 'skipped') return;
    const notes = test.annotations().map(({ message }) => message);
    const line = `${state === 'passed' ? 'ok    ' : 'FAILED'}  ${test.name.padEnd(NAME_WIDTH)}  ${notes.join(', ')}`;
    process.stdout.write(`${line.trimEnd()}\n`);
  }
}
