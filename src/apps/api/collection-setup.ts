import type { Client } from '../../client/client.ts';
import { CollectionChannel } from '../../client/collection/collection-channel.ts';
import type { DefinedCollection } from '../../client/collection/define-collection.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { toApiProblem } from './api-problem.ts';

/** Bounds in ms of the exponential backoff after which a caller whose attempt has failed tries again. */
const RETRY_MS = { min: 1_000, max: 3_600_000 } as const;

interface SetupAttempt {
  readonly defined: Promise<void>;
  readonly backoffMs: number;
  readonly startMs: number;
}

/** Calls `ready()` of one collection in the background. The server may not write it, so this uses callers' clients. */
export class CollectionSetup {
  readonly #collection: DefinedCollection;
  readonly #attempts = new WeakMap<Client, SetupAttempt>();
  /** Whether `ready()` is running for a caller who may write, or has given its final result. */
  #isStarted = false;

  constructor(collection: DefinedCollection) {
    this.#collection = collection;
  }

  /** Notes a use of the collection. A returned promise resolves once the cluster has accepted or refused the definition. */
  use(client: Client): Promise<void> | undefined {
    if (this.#isStarted) return undefined;
    const last = this.#attempts.get(client);
    const startMs = performance.now();
    if (last !== undefined && startMs < last.startMs + last.backoffMs) return last.defined;
    // Write the definition first, to prove that this caller may build indexes. `ready()` also resolves for a read-only
    // user, whose client would then be the one that runs the setup.
    const defined = new CollectionChannel(client.channel, this.#collection).define({ retry: true }).then(
      () => void this.#ready(client),
      () => undefined,
    );
    const backoffMs = last === undefined ? RETRY_MS.min : Math.min(2 * last.backoffMs, RETRY_MS.max);
    this.#attempts.set(client, { defined, backoffMs, startMs });
    return defined;
  }

  async #ready(client: Client): Promise<void> {
    if (this.#isStarted) return;
    this.#isStarted = true;
    try {
      await client.collection(this.#collection).ready();
    } catch (error) {
      if (error instanceof StoreError && error.code === 'INDEX_FAILED') {
        const { advice } = toApiProblem(error, { changes: false }).details;
        process.emitWarning(`${error.message}. ${advice}`, { code: 'KVORUM_INDEX_FAILED' });
      } else if (error instanceof StoreError && error.code === 'BAD_REQUEST')
        process.emitWarning(`${error.message}. ${error.advice}`, { code: 'KVORUM_INDEX_FAILED' });
      else this.#isStarted = false;
    }
  }
}
