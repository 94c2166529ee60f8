import { performance } from 'node:perf_hooks';
import type { Reporter, TestModule, TestSpecification } from 'vitest/node';

declare module 'vitest' {
  interface TaskMeta {
    /** What a partition test has checked: its column in the summary, with a count for each row. */
    checked?: { readonly title: string; readonly counts: Readonly<Record<string, number>> };
  }
}

const PROGRESS_EVERY_MS = 10_000;
const COLUMN_WIDTH = 9;
/** Number of files that are listed with their durations after a run of more files. */
const SLOWEST_FILES = 10;

/**
 * Shows test progress: one updating line on a terminal, or a new line at intervals in a file. At the end, it lists the
 * slowest files, and what the partition tests have checked.
 */
export class ProgressReporter implements Reporter {
  readonly #beganMs: number = performance.now();
  readonly #isTerminal: boolean = process.stderr.isTTY;
  #files = 0;
  #ended = 0;
  #tests = 0;
  #failed = 0;
  #timer: NodeJS.Timeout | undefined;

  onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.#files = specifications.length;
    this.#timer = setInterval(() => this.#printProgress(), PROGRESS_EVERY_MS).unref();
  }

  onTestModuleEnd(module: TestModule): void {
    this.#ended += 1;
    for (const test of module.children.allTests()) {
      this.#tests += 1;
      if (test.result().state === 'failed') this.#failed += 1;
    }
    if (this.#isTerminal || this.#ended === this.#files) this.#printProgress();
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    clearInterval(this.#timer);
    if (modules.length === 0)
      process.stderr.write('Long, package and peer tests have their own commands: see test/README.md.\n');
    if (modules.length > SLOWEST_FILES) printSlowest(modules);
    printChecked(modules);
  }

  #printProgress(): void {
    const seconds = Math.round((performance.now() - this.#beganMs) / 1_000);
    const failed = this.#failed === 0 ? '' : `, ${this.#failed} failed`;
    const line = `[${this.#ended}/${this.#files} files] ${this.#tests} tests${failed}, ${seconds} s`;
    const end = this.#isTerminal && this.#ended < this.#files ? '' : '\n';
    process.stderr.write(`${this.#isTerminal ? '\r\u001b[K' : ''}${line}${end}`);
  }
}

function printSlowest(modules: readonly TestModule[]): void {
  const lines = modules
    .map((module) => ({ path: module.relativeModuleId, seconds: module.diagnostic().duration / 1_000 }))
    .toSorted((one, other) => other.seconds - one.seconds)
    .slice(0, SLOWEST_FILES)
    .map(({ path, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${path}\n`);
  process.stderr.write(`\nSlowest files:\n${lines.join('')}`);
}

function printChecked(modules: readonly TestModule[]): void {
  const columns = modules
    .flatMap((module) => [...module.children.allTests('passed')])
    .flatMap((test) => test.meta().checked ?? []);
  if (columns[0] === undefined) return;
  const titles = columns.map(({ title }) => title.padStart(COLUMN_WIDTH));
  const rows = Object.keys(columns[0].counts).map((name) => {
    const cells = columns.map(({ counts }) => String(counts[name]).padStart(COLUMN_WIDTH));
    return `${cells.join('')}  ${name}\n`;
  });
  const heading = 'Checked under partitions (`npm run test:partitions` runs more cases):';
  process.stderr.write(`\n${heading}\n${titles.join('')}\n${rows.join('')}`);
}
