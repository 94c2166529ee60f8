import type { Index } from '../../../lib/base/flavor.ts';
import type { CallRecord } from '../calls.ts';

export interface CompletedQuery<Query, Answer> {
  /** Log index of the state that the result reflects. */
  readonly index: Index;
  readonly query: Query;
  readonly result: Answer;
  readonly wallMs?: number | undefined;
}

/** The completed queries to one state machine, for a checker that compares them while it replays the log. */
export class CompletedQueries<Query, Answer> {
  readonly #queries: readonly CompletedQuery<Query, Answer>[];
  #next = 0;

  constructor(calls: readonly CallRecord[], machine: string) {
    this.#queries = calls
      .flatMap(({ call, answer }) =>
        call.machine === machine && call.kind === 'query' && answer.kind === 'ok'
          ? [{ ...answer, query: call.body as Query, result: answer.result as Answer }]
          : [],
      )
      .sort((a, b) => a.index - b.index);
  }

  /** Yields each query whose result reflects a log index below `index`, unless that query was yielded before. */
  *before(index: Index): Generator<CompletedQuery<Query, Answer>, void, undefined> {
    for (let next = this.#queries[this.#next]; next !== undefined && next.index < index;) {
      yield next;
      next = this.#queries[++this.#next];
    }
  }
}
