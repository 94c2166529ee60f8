import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import type { TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, createVitest, type Reporter, type TestSpecification, type Vitest } from 'vitest/node';
import { withSlashes } from '../../../support/posix-paths.ts';
import config from '../../../vitest.config.ts';
import { processTree, runQueueMs } from './process-tree.ts';

/** What the worker and its children append to the file `journal`. */
export type JournalLine =
  | { readonly started: string; readonly pid: number }
  | { readonly reached: number }
  | { readonly durationMs: number };

/** A test file that has started. */
export interface FileRun {
  readonly test: string;
  readonly pid: number;
  readonly reached: Set<number>;
  /** Excludes the waits for a CPU. Undefined until the file's tests have ended. */
  durationMs?: number;
}

export interface RunResult {
  readonly passed: readonly FileRun[];
  /** The first failure, which has ended the run. */
  readonly failure: { readonly test: string; readonly reason: string } | undefined;
}

export const TIMED_OUT = 'timed out';
const UNHANDLED = 'an error outside of a test';
const POLL_MS = 250;

class GivenOrder extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return Promise.resolve(files);
  }
}

/** Runs test files with changed sources. Each run has one new worker, but all share vitest, whose start takes seconds. */
export class TestRunner implements AsyncDisposable {
  readonly #root: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'mutant-'));
  readonly #vitest: Promise<Vitest>;
  readonly #passed = new Set<string>();
  readonly #hasTime: () => boolean;
  #failure: RunResult['failure'];
  /** Whether the worker was killed. What vitest reports afterwards is caused by that. */
  #isStopped = false;

  /** @param hasTime - asked after each test file; false ends the run */
  constructor(root: string, hasTime: () => boolean) {
    this.#root = root;
    this.#hasTime = hasTime;
    const projects = config.test!.projects as readonly TestProjectInlineConfiguration[];
    const [smoke, fast, unit] = ['smoke', 'fast', 'unit'].map(
      (name) => projects.find(({ test }) => test?.name === name)!.test!,
    );
    const sources = new RegExp(`^${RegExp.escape(withSlashes(root))}(?:src|cli|cluster|bench)/`);
    const plant = `${new URL('plant-sources.ts', import.meta.url).href}?${encodeURIComponent(this.#directory)}`;
    process.env['NODE_OPTIONS'] = `--import=${plant}`;
    // A worker that is killed leaves its temporary files behind.
    process.env['TMPDIR'] = join(this.#directory, 'tmp');
    const mutants = {
      ...unit,
      name: 'mutants',
      maxWorkers: 1,
      server: { deps: { external: [sources] } },
      setupFiles: [unit!.setupFiles!, join(import.meta.dirname, 'setup.ts')].flat(),
    };
    const test = {
      reporters: [this.#reporter()],
      sequence: { sequencer: GivenOrder, setupFiles: 'list' as const },
      projects: [smoke!, fast!, mutants].map((each) => ({ extends: false as const, test: each })),
    };
    const silent = new Writable({ write: (_, __, done) => done() });
    this.#vitest = createVitest(
      { root, config: false, watch: false },
      { test },
      { stdout: silent, stderr: silent },
    );
  }

  /** Returns the files of `npm test`. */
  async testFiles(): Promise<readonly string[]> {
    const all = await (await this.#vitest).globTestSpecifications();
    return all
      .flatMap(({ project, moduleId }) => (project.name === 'mutants' ? [] : this.#nameOf(moduleId)))
      .sort();
  }

  /**
   * Runs test files in this order, up to the first failure.
   *
   * @param sources - the text to load instead of each of these files
   * @param limitMsOf - the time after which a test file counts as hanging, without its waits for a CPU
   */
  async run(
    sources: ReadonlyMap<string, string>,
    tests: readonly string[],
    limitMsOf: (test: string) => number,
  ): Promise<RunResult> {
    const vitest = await this.#vitest;
    const byUrl = Array.from(sources, ([file, text]) => [pathToFileURL(join(this.#root, file)).href, text]);
    rmSync(join(this.#directory, 'tmp'), { recursive: true, force: true, maxRetries: 5 });
    mkdirSync(join(this.#directory, 'tmp'));
    writeFileSync(join(this.#directory, 'sources'), JSON.stringify(Object.fromEntries(byUrl)));
    writeFileSync(join(this.#directory, 'journal'), '');
    this.#passed.clear();
    this.#failure = undefined;
    this.#isStopped = false;
    const project = vitest.getProjectByName('mutants');
    const files = tests.map((test) => project.createSpecification(withSlashes(join(this.#root, test))));
    using _ = this.#watch(vitest, limitMsOf);
    const { unhandledErrors } = await vitest.runTestSpecifications(files);
    const started = this.#readJournal();
    if (started.length === 0) throw new Error('no test has started', { cause: unhandledErrors[0] });
    if (unhandledErrors.length > 0 && !this.#isStopped)
      this.#failure = { test: started.at(-1)!.test, reason: UNHANDLED };
    const failure = this.#failure;
    return {
      passed: started.filter(({ test }) => this.#passed.has(test) && test !== failure?.test),
      failure,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await (await this.#vitest).close();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }

  #reporter(): Reporter {
    return {
      onTestCaseResult: (test) => {
        if (test.result().state === 'failed')
          this.#stop({ test: this.#nameOf(test.module.moduleId), reason: test.name });
      },
      onTestModuleEnd: (module) => {
        if (this.#isStopped) return;
        const test = this.#nameOf(module.moduleId);
        const error = module.errors()[0] ?? module.project.vitest.state.getUnhandledErrors()[0];
        if (error !== undefined || !module.ok()) return this.#stop({ test, reason: UNHANDLED });
        this.#passed.add(test);
        if (!this.#hasTime()) this.#stop(undefined);
      },
    };
  }

  /** Stops the run if a file exceeds its limit, or has caused an unhandled error. */
  #watch(vitest: Vitest, limitMsOf: (test: string) => number): Disposable {
    const waitedMs = new Map<number, number>();
    let current: string | undefined;
    let usedMs = 0;
    return setInterval(() => {
      const file = this.#readJournal().at(-1);
      if (file === undefined) return;
      if (file.test !== current) usedMs = 0;
      current = file.test;
      const waitsMs = processTree(file.pid).map((pid) => {
        const beforeMs = waitedMs.get(pid) ?? 0;
        waitedMs.set(pid, runQueueMs(pid));
        return waitedMs.get(pid)! - beforeMs;
      });
      usedMs += POLL_MS - Math.max(0, ...waitsMs);
      if (vitest.state.getUnhandledErrors().length > 0) this.#stop({ test: file.test, reason: UNHANDLED });
      else if (usedMs > limitMsOf(file.test)) this.#stop({ test: file.test, reason: TIMED_OUT });
    }, POLL_MS);
  }

  #stop(failure: RunResult['failure']): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#failure = failure;
    const worker = this.#readJournal().at(-1)?.pid;
    for (const pid of worker === undefined ? [] : processTree(worker)) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // The process has exited meanwhile.
      }
    }
  }

  #readJournal(): readonly FileRun[] {
    const files: FileRun[] = [];
    for (const text of readFileSync(join(this.#directory, 'journal'), 'utf8').split('\n').slice(0, -1)) {
      const line = JSON.parse(text) as JournalLine;
      const last = files.at(-1);
      if ('started' in line)
        files.push({ test: this.#nameOf(line.started), pid: line.pid, reached: new Set() });
      else if ('reached' in line) last?.reached.add(line.reached);
      else if (last !== undefined) last.durationMs = line.durationMs;
    }
    return files;
  }

  #nameOf(path: string): string {
    return withSlashes(relative(this.#root, path));
  }
}
