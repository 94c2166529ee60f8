import type { Revision } from '../../lib/base/flavor.ts';
import { pause as sleep } from '../../lib/process/node-globals.ts';
import type { Client } from '../client.ts';
import type { MachineWatchEvent } from '../machine-client.ts';
import type { Watch } from '../watch.ts';

const RETRY_DELAY_MS = 100;

export interface ShopWatchOptions {
  readonly prefix: string;
  readonly onEvent: (event: MachineWatchEvent) => void;
  /** Called each time the watch starts. Earlier events may have been missed. */
  readonly onStart?: () => void;
  /** Called each time the watch fails, or cannot start. */
  readonly onError?: () => void;
}

/** Watches the shop records under a key prefix, and resubscribes after errors until it is closed. */
export class ShopWatch {
  readonly #client: Client;
  readonly #options: ShopWatchOptions;
  #watch: Watch<MachineWatchEvent> | undefined;
  #isClosed = false;

  constructor(client: Client, options: ShopWatchOptions) {
    this.#client = client;
    this.#options = options;
    void this.#run();
  }

  /**
   * Id of the watch's current subscription; undefined if there is none. The id changes after each interruption, so an
   * unchanged id means that no event was missed.
   */
  get subscription(): number | undefined {
    return this.#watch?.request;
  }

  close(): void {
    this.#isClosed = true;
    void this.#watch?.return();
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      try {
        await this.#follow();
      } catch {
        // The store is unavailable or events were missed, so the loop resubscribes.
        this.#options.onError?.();
      }
      if (!this.#isClosed) await sleep(RETRY_DELAY_MS, undefined, { ref: false });
    }
  }

  async #follow(): Promise<void> {
    const { prefix, onEvent, onStart } = this.#options;
    const fromRevision = (await currentRevision(this.#client)) + 1;
    if (this.#isClosed) return;
    this.#watch = this.#client.machine('shop').watch({ prefix, fromRevision });
    onStart?.();
    for await (const event of this.#watch) onEvent(event);
  }
}

/** Returns the store's revision as of now, or slightly later. */
export async function currentRevision(client: Client): Promise<Revision> {
  const { revision } = await client.machine('shop').query({ kind: 'read-settings' });
  return revision;
}
