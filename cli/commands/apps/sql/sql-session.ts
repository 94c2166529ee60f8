import { StoreError } from '../../../../src/lib/base/errors.ts';
import { mixedFieldsText } from '../../../../src/sql/result-text.ts';
import type { SqlEngine } from '../../../../src/sql/sql-engine.ts';
import { load, type SqlSnapshot } from '../../../../src/sql/sql.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { note } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { startProgress } from '../collection/progress.ts';
import { type FormatFlags, printSqlResult } from './print-result.ts';

export interface SqlFlags extends DataFlags, FormatFlags {
  readonly memory?: number;
  readonly maxRows?: number;
}

/** Runs statements on one snapshot. It takes a new one only for a statement that names a further collection. */
export class SqlSession implements AsyncDisposable {
  readonly #client: CliContext['client'];
  readonly #flags: SqlFlags;
  #snapshot: SqlSnapshot | undefined;
  #names: readonly string[] = [];

  constructor(client: CliContext['client'], flags: SqlFlags) {
    this.#client = client;
    this.#flags = flags;
  }

  /** Replaces the snapshot by one that also has the collections of these statements. */
  async load(statements: readonly string[], signal: AbortSignal): Promise<SqlSnapshot> {
    const names = new Set(this.#names);
    const choose = async (engine: SqlEngine): Promise<readonly string[]> => {
      for (const statement of statements)
        for (const name of await engine.collectionsOf(statement)) names.add(name);
      return [...names];
    };
    const progress = startProgress(this.#flags);
    const snapshot = await load(this.#client, choose, {
      memoryBytesMax: this.#flags.memory,
      signal,
      onProgress: ({ documents, total }) => {
        // The old snapshot outlasts a mistyped name, but never shares the memory with the new one.
        void this.close();
        progress(`loaded ${documents} of ${total} documents`);
      },
    });
    if (this.#names.length > 0)
      note(`New snapshot of ${[...names].join(', ')} at revision ${snapshot.revision}.`);
    await this.close();
    [this.#snapshot, this.#names] = [snapshot, [...names]];
    if (snapshot.mixedFields.length > 0 && this.#flags.json !== true)
      note(printable(mixedFieldsText(snapshot.mixedFields)));
    return snapshot;
  }

  /** Runs a statement, and prints its result. */
  async run(statement: string, signal: AbortSignal): Promise<void> {
    const options = { rowsMax: this.#flags.maxRows, signal };
    const result = await this.#snapshot?.query(statement, [], options).catch((error: unknown) => {
      if (!(error instanceof StoreError && error.code === 'COLLECTION_UNKNOWN')) throw error;
    });
    await printSqlResult(
      result ?? (await (await this.load([statement], signal)).query(statement, [], options)),
      this.#flags,
    );
  }

  /** Discards the snapshot, so that the next statement loads only what it names. */
  async refresh(): Promise<void> {
    this.#names = [];
    await this.close();
  }

  async close(): Promise<void> {
    const snapshot = this.#snapshot;
    this.#snapshot = undefined;
    await snapshot?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
