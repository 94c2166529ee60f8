import { mixedFieldsText } from '../../../../src/sql/result-text.ts';
import { type GrowingSnapshot, openEmptySnapshot, type SqlSnapshot } from '../../../../src/sql/sql.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { note } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { startProgress } from '../collection/progress.ts';
import { type FormatFlags, printSqlResult } from './print-result.ts';

export interface SqlFlags extends DataFlags, FormatFlags {
  readonly memory?: number;
  readonly maxRows?: number;
}

/** Runs statements on one snapshot. It catches up only on request, or for a statement that names a further collection. */
export class SqlSession implements AsyncDisposable {
  readonly #client: CliContext['client'];
  readonly #flags: SqlFlags;
  #open: GrowingSnapshot | undefined;
  #isRefreshDue = false;

  constructor(client: CliContext['client'], flags: SqlFlags) {
    this.#client = client;
    this.#flags = flags;
  }

  /** Returns the snapshot, once it has the collections of these statements. */
  async load(statements: readonly string[], signal: AbortSignal): Promise<SqlSnapshot> {
    const { snapshot, loader, engine } = (this.#open ??= await openEmptySnapshot(
      this.#client,
      this.#flags.memory,
    ));
    const names: string[] = [];
    for (const statement of statements) names.push(...(await engine.collectionsOf(statement)));
    const loadedNames = loader.names;
    if (!this.#isRefreshDue && names.every((name) => loadedNames.includes(name))) return snapshot;
    const progress = startProgress(this.#flags);
    try {
      await loader.load(names, {
        signal,
        onProgress: ({ documents, total }) => progress(`loaded ${documents} of ${total} documents`),
      });
    } catch (error) {
      if (!this.#isRefreshDue || !loader.mayFailForOthers(error, names)) throw error;
      await this[Symbol.asyncDispose]();
      return this.load(statements, signal);
    }
    this.#isRefreshDue = false;
    if (loadedNames.length > 0)
      note(`New snapshot of ${loader.names.join(', ')} at revision ${snapshot.revision}.`);
    this.#noteMixed(snapshot.mixedFields);
    return snapshot;
  }

  /** Runs a statement, and prints its result. */
  async run(statement: string, signal: AbortSignal): Promise<void> {
    const snapshot = await this.load([statement], signal);
    const result = await snapshot.query(statement, [], { rowsMax: this.#flags.maxRows, signal });
    this.#noteMixed(result.mixedFields.filter((field) => !snapshot.mixedFields.includes(field)));
    await printSqlResult(result, this.#flags);
  }

  /** Makes the next statement catch up with the store. */
  refresh(): void {
    this.#isRefreshDue = true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#open?.snapshot.close();
    this.#open = undefined;
  }

  #noteMixed(fields: readonly string[]): void {
    if (fields.length > 0 && this.#flags.json !== true) note(printable(mixedFieldsText(fields)));
  }
}
