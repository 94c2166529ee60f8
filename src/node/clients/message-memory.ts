import { BufferPool } from '../../lib/base/buffer-pool.ts';
import type { Codec } from '../../lib/base/codec.ts';
import { MsgpackCodec } from '../../lib/codec/msgpack-codec.ts';

/** Maximum unused memory retained for later large responses, in bytes. */
const POOL_BYTES_MAX: number = 16 * 1024 * 1024;

/** Buffer pool that reuses the memory of large responses. Allocating fresh memory takes longer than writing a response. */
export class MessageMemory {
  readonly #pool: BufferPool = new BufferPool(POOL_BYTES_MAX);
  /**
   * Codec that encodes the lists in responses into pooled buffers. A message is then built around a list without copying.
   */
  readonly codec: Codec = new MsgpackCodec({ bytes: 'views', allocate: this.#pool.take });

  /** Returns the buffer of a sent message to the pool. No other message may still use that buffer. */
  sent({ buffer }: Uint8Array<ArrayBuffer>): void {
    this.#pool.give(buffer);
  }
}
