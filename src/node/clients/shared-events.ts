import type { StoreEvent } from '../../core/machine/framework/command.ts';
import type { EncodedField } from '../../wire/message-bytes.ts';
import { encodeEvents } from '../../wire/server-codec.ts';
import type { SendBudget } from './send-budget.ts';

/** Events that several connections send. They are encoded once, and count once against the send budget while queued. */
export class SharedEvents {
  readonly encoded: EncodedField;
  readonly #sendBudget: SendBudget;
  #holders = 0;

  constructor(events: readonly StoreEvent[], sendBudget: SendBudget) {
    this.encoded = encodeEvents(events);
    this.#sendBudget = sendBudget;
  }

  /** Records that a connection has started sending the events. */
  hold(): void {
    if (this.#holders === 0) this.#sendBudget.count(this.encoded.bytes.length);
    this.#holders++;
  }

  /** Records that a connection has sent the events, or was closed. */
  release(): void {
    this.#holders--;
    if (this.#holders === 0) this.#sendBudget.count(-this.encoded.bytes.length);
  }
}
