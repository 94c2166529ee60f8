import { performance } from 'node:perf_hooks';
import type { Reporter, TestModule, TestSpecification } from 'vitest/node';

/** Approximate number of progress lines to print when the output is not a terminal. */
const LINES = 20;
/** Number of files that are listed with their durations after a run of more files. */
const SLOWEST_FILES = 10;

/** Shows test progress: one updating line on a terminal, or an occasional new line in a file. Lists the slowest files at the end. */
export class ProgressReporter implements Reporter {
  readonly #beganMs: number = performance.now();
  readonly #isTerminal: boolean = process.stderr.isTTY;
  #files = 0;
  #ended = 0;
  #tests = 0;
  #failed = 0;

  onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.#files = specifications.length;
  }

  onTestModuleEnd(module: TestModule): void {
    this.#ended += 1;
    for (const test of module.children.allTests()) {
      this.#tests += 1;
      if (test.result().state === 'failed') this.#failed += 1;
    }
    const step = Math.max(1, Math.floor(this.#files / LINES));
    const isLast = this.#ended === this.#files;
    if (this.#isTerminal) process.stderr.write(`\r\u001b[K${this.#line()}${isLast ? '\n' : ''}`);
    else if (isLast || this.#ended % step === 0) process.stderr.write(`${this.#line()}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length === 0)
      process.stderr.write('Long, package and peer tests have their own commands: see test/README.md.\n');
    if (modules.length <= SLOWEST_FILES) return;
    const lines = modules
      .map((module) => ({ path: module.relativeModuleId, seconds: module.diagnostic().duration / 1_000 }))
      .toSorted((one, other) => other.seconds - one.seconds)
      .slice(0, SLOWEST_FILES)
      .map(({ path, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${path}\n`);
    process.stderr.write(`\nSlowest files:\n${lines.join('')}`);
  }

  #line(): string {
    const seconds = Math.round((performance.now() - this.#beganMs) / 1_000);
    const failed = this.#failed === 0 ? '' : `, ${this.#failed} failed`;
    return `[${this.#ended}/${this.#files} files] ${this.#tests} tests${failed}, ${seconds} s`;
  }
}
