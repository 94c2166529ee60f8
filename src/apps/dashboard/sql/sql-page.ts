import type { Client } from '../../../client/client.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { Deadline } from '../../../lib/process/deadline.ts';
import { eitherSignal } from '../../../lib/process/either-signal.ts';
import { loadCollections } from '../../../sql/load-collections.ts';
import { mixedFieldsText } from '../../../sql/result-text.ts';
import type { HttpResponse } from '../../shared/http-exchange.ts';
import { PAGE_HEADERS } from '../../shared/page-responses.ts';
import { Refusal } from '../../shared/refusal.ts';
import type { DashboardLimits } from '../dashboard-limits.ts';
import type { SqlEvent } from './sql-messages.ts';
import { SqlProcess } from './sql-process.ts';

/** Runs the statements of the SQL page, each in a process and on a snapshot of its own. */
export class SqlPage {
  readonly #limits: DashboardLimits;
  readonly #running = new Set<AbortController>();

  constructor(limits: DashboardLimits) {
    this.#limits = limits;
  }

  /**
   * Responds with `SqlEvent`s as JSON Lines. The statement is cancelled when the browser closes the request.
   *
   * @throws Refusal if too many statements are running
   */
  async respond(client: Client, statement: string, response: HttpResponse): Promise<void> {
    const { sqlStatementsMax, sqlTimeoutMs } = this.#limits;
    if (this.#running.size >= sqlStatementsMax)
      throw new Refusal(
        503,
        `The dashboard runs at most ${sqlStatementsMax} SQL statements at once. Try again soon.`,
      );
    const stop = new AbortController();
    this.#running.add(stop);
    response.once('close', () => stop.abort());
    using deadline = new Deadline(sqlTimeoutMs);
    response.writeHead(200, {
      ...PAGE_HEADERS,
      'content-type': 'application/jsonl',
      'x-accel-buffering': 'no',
    });
    response.flushHeaders();
    const send = (event: SqlEvent): void => {
      if (!response.destroyed) response.write(`${JSON.stringify(event)}\n`);
    };
    try {
      await this.#run(client, statement, send, eitherSignal([stop.signal, deadline.signal]));
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      const late = `The statement took longer than ${sqlTimeoutMs / 1_000} s. Run it with \`npx kvorum sql\`.`;
      if (!stop.signal.aborted)
        send({
          kind: 'failure',
          text: deadline.signal.aborted ? late : `${error.message} (${error.code}). ${error.advice}`,
        });
    } finally {
      this.#running.delete(stop);
      stop.abort();
    }
    response.end();
  }

  close(): void {
    for (const stop of this.#running) stop.abort();
  }

  async #run(
    client: Client,
    statement: string,
    send: (event: SqlEvent) => void,
    signal: AbortSignal,
  ): Promise<void> {
    using database = new SqlProcess(this.#limits.sqlMemoryBytesMax, signal);
    const { revision, mixedFields } = await loadCollections(
      database,
      client,
      await database.collectionsOf(statement),
      {
        signal,
        onProgress: (progress) => send({ kind: 'progress', ...progress }),
      },
    );
    const rows = await database.rows(statement, this.#limits.sqlRowsMax);
    send({ kind: 'result', revision, note: mixedFieldsText(mixedFields), ...rows });
  }
}
