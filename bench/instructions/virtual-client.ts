import { encodeClientFrames } from '../../src/wire/client-codec.ts';
import type { ClientFrame, ServerFrame } from '../../src/wire/frames.ts';
import { decodeServerFrames } from '../../src/wire/server-codec.ts';
import type { VirtualCluster } from './virtual-cluster.ts';

/** Encodes requests in advance, and decodes responses afterwards, so that a count includes only the nodes' work. */
export class VirtualClient {
  readonly #cluster: VirtualCluster;
  readonly #session: number | undefined;
  #requests = 0;
  #sequence = 0;

  constructor(cluster: VirtualCluster) {
    this.#cluster = cluster;
    this.#session = this.run<{ id: number }>('sessions', { kind: 'open', ttlMs: 600_000 }).id;
  }

  /** Returns a message with commands that are in flight together. */
  commands(machine: string, ...bodies: readonly unknown[]): Uint8Array {
    const id = this.#session;
    const ackedBelow = this.#sequence + 1;
    return encode(
      bodies.map((body) => {
        const session = id === undefined ? undefined : { id, sequence: ++this.#sequence, ackedBelow };
        return { kind: 'command', request: ++this.#requests, machine, session, body };
      }),
    );
  }

  query(machine: string, body: unknown): Uint8Array {
    return encode([{ kind: 'query', request: ++this.#requests, machine, body, consistency: 'linearizable' }]);
  }

  watch(prefix: string): void {
    const target = { machine: 'kv', key: prefix, prefix: true, fromRevision: undefined };
    this.#cluster.receive(encode([{ kind: 'watch', request: ++this.#requests, ...target }]));
  }

  /** Runs a command now, and returns its result. */
  run<Result>(machine: string, body: unknown): Result {
    this.#cluster.receive(this.commands(machine, body));
    while (this.#cluster.responses.length === 0) this.#cluster.advance(1);
    return this.takeFrames().find((frame) => frame.kind === 'result')?.result as Result;
  }

  takeFrames(): readonly ServerFrame[] {
    return this.#cluster.responses.splice(0).flatMap(decodeServerFrames);
  }
}

function encode(frames: readonly ClientFrame[]): Uint8Array {
  return Buffer.from(encodeClientFrames(frames));
}
