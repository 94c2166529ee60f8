import { hash } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RunResult } from './test-runner.ts';

/** What a test file did with the correct sources. */
export interface Baseline {
  readonly test: string;
  readonly durationMs: number;
  /** The numbers of the mutants that it reaches. */
  readonly reached: ReadonlySet<number>;
  /** If it fails without a mutant, its failures prove nothing. */
  readonly failure?: string | undefined;
}

type Failure = NonNullable<RunResult['failure']>;

export interface MutantRun {
  readonly mutant: string;
  readonly test: string;
  readonly failure?: string;
  /** Whether other mutants were planted too. One of them may have hidden this one. */
  readonly isShared?: boolean;
}

/** A fact about one version of a test file. */
type Line = { readonly test: string; readonly version: string } & (
  | (Omit<Baseline, 'reached'> & { readonly reached: readonly number[] })
  | MutantRun
);

/** The results for one version of the main path, in a file that only grows. Those of an edited test file are ignored. */
export class Results {
  readonly baselines: Map<string, Baseline> = new Map();
  /** The test that has found each mutant. */
  readonly failures: Map<string, Failure> = new Map();
  readonly #passes = new Map<string, MutantRun>();
  readonly #versions: ReadonlyMap<string, string>;
  readonly #path: string;

  constructor(root: string, path: string, tests: readonly string[]) {
    this.#path = path;
    this.#versions = new Map(
      tests.map((test) => [test, hash('sha1', readFileSync(join(root, test))).slice(0, 8)]),
    );
    mkdirSync(dirname(path), { recursive: true });
    const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
    for (const line of lines) this.#adopt(JSON.parse(line) as Line);
  }

  /** Returns the latest run in which a test has passed with a mutant. */
  passOf(mutant: string, test: string): MutantRun | undefined {
    return this.#passes.get(`${mutant} ${test}`);
  }

  addBaseline(baseline: Baseline): void {
    this.#append({
      ...baseline,
      version: this.#versions.get(baseline.test)!,
      reached: [...baseline.reached],
    });
  }

  addRun(run: MutantRun): void {
    this.#append({ ...run, version: this.#versions.get(run.test)! });
  }

  #append(line: Line): void {
    appendFileSync(this.#path, `${JSON.stringify(line)}\n`);
    this.#adopt(line);
  }

  #adopt(line: Line): void {
    const { test, version, failure } = line;
    if (version !== this.#versions.get(test)) return;
    if (!('mutant' in line)) this.baselines.set(test, { ...line, reached: new Set(line.reached) });
    else if (failure === undefined) this.#passes.set(`${line.mutant} ${test}`, line);
    else this.failures.set(line.mutant, { test, reason: failure });
  }
}
