import { createHash } from 'node:crypto';
import { type Client, defineCollection } from '../../../../src/index.ts';
import { hostTimeMs } from '../../faults/disk-journal.ts';

interface Write {
  readonly key: string;
  readonly serial: number;
  readonly timeMs: number;
}

interface Document {
  readonly id: string;
  readonly value: string;
}

const DOCUMENTS = defineCollection('documents', {
  schema: {
    '~standard': {
      version: 1,
      vendor: 'test',
      validate: (value: unknown) => ({ value: value as Document }),
      types: undefined as { input: Document; output: Document } | undefined,
    },
  },
  key: 'id',
});
const OVERWRITTEN_KEYS = 16;

/** Writes keys or documents, and remembers when each write was acknowledged. */
export class AcknowledgedWrites {
  readonly #writes: Write[] = [];
  readonly #bytes: number;
  readonly #kind: 'keys' | 'documents';
  #serials = 0;

  constructor(bytes = 2_000, kind: 'keys' | 'documents' = 'keys') {
    this.#bytes = bytes;
    this.#kind = kind;
  }

  /** Writes rounds of concurrent puts. Every second put creates a key, and the others overwrite one. */
  async write(client: Client, rounds: number, concurrency = 3): Promise<void> {
    for (let round = 0; round < rounds; round++)
      await Promise.all(Array.from({ length: concurrency }, () => this.#put(client)));
  }

  /** Throws unless each key that was acknowledged until this time has that value or a later one. */
  async verify(
    client: Client,
    untilMs: number,
    consistency: 'linearizable' | 'stale' = 'linearizable',
  ): Promise<void> {
    const acknowledged = this.#writes.filter(({ timeMs }) => timeMs <= untilMs);
    if (acknowledged.length === 0) return;
    const found = new Map<string, string>();
    if (this.#kind === 'keys')
      for await (const entry of client.kv.scan({ prefix: 'k/' }, { consistency }))
        found.set(entry.key, entry.text());
    else
      for (const { key } of acknowledged)
        found.set(key, (await client.collection(DOCUMENTS).get(key))?.value ?? '');
    const lost = acknowledged.filter(({ key, serial }) => {
      const stored = Number.parseInt(found.get(key) ?? '', 10);
      return !(stored >= serial && found.get(key) === this.#valueOf(stored));
    });
    if (lost.length > 0)
      throw new Error(`${lost.length} of ${acknowledged.length} acknowledged writes are lost`);
  }

  async #put(client: Client): Promise<void> {
    const serial = ++this.#serials;
    const key = `k/${serial % 2 === 0 ? serial % OVERWRITTEN_KEYS : serial}`;
    const value = this.#valueOf(serial);
    if (this.#kind === 'keys') await client.kv.put(key, value);
    else await client.collection(DOCUMENTS).upsert({ id: key, value });
    this.#writes.push({ key, serial, timeMs: hostTimeMs() });
  }

  #valueOf(serial: number): string {
    const hash = createHash('shake128', { outputLength: this.#bytes / 2 });
    return `${serial}:${hash.update(String(serial)).digest('hex')}`;
  }
}
