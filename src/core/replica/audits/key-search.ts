import type { Codec } from '../../../lib/base/codec.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { hashOf } from '../../../lib/base/hash.ts';
import type { RecordEntry } from '../../records/records.ts';
import type { HashedRow, SpaceView } from '../../records/space-view.ts';
import type { AuditPayload } from './audit-payload.ts';

/** What one peer has sent for a search. */
export interface PeerHashes {
  blocks?: Extract<AuditPayload, { kind: 'blocks' }>;
  records?: Extract<AuditPayload, { kind: 'records' }>;
}

const BLOCK_RECORDS = 256;
/** Keys are sent and shown up to this length. */
const KEY_LENGTH_MAX = 200;
/** Each this many bytes of a record count as one more record in the budget of `walk`. */
const RECORD_BYTES = 512;

/**
 * Finds the first key at which a record space differs between nodes. Every node takes a snapshot of the space at the
 * same log entry, and sends a hash for each block of consecutive records. All blocks before the first difference are
 * equal, so two nodes then only exchange the records of one block.
 */
export class KeySearch {
  readonly index: Index;
  readonly space: string;
  /** The first differing key that is known so far. */
  key: string | undefined;
  readonly #view: SpaceView;
  readonly #codec: Codec;
  /** The records that are not hashed yet; undefined once all are. */
  #rest: Iterator<RecordEntry<HashedRow>> | undefined;
  #count = 0;
  readonly #firstKeys: string[] = [];
  readonly #hashes: number[] = [];
  /** Peers whose blocks this node has compared with its own. */
  readonly #compared = new Set<NodeId>();
  readonly #finished = new Set<NodeId>();

  constructor(index: Index, space: string, view: SpaceView, codec: Codec) {
    this.index = index;
    this.space = space;
    this.#view = view;
    this.#codec = codec;
    this.#rest = view.checksums('', codec)[Symbol.iterator]();
  }

  get isWalking(): boolean {
    return this.#rest !== undefined;
  }

  /** Hashes about this many more records. Once all are hashed, returns what to send to every peer. */
  walk(recordsMax: number): AuditPayload | undefined {
    for (let left = recordsMax; left > 0 && this.#rest !== undefined;) {
      const next = this.#rest.next();
      if (next.done === true) {
        this.#rest = undefined;
        return { kind: 'blocks', hashes: this.#hashes };
      }
      const [key, [checksum, readBytes]] = next.value;
      const block = Math.floor(this.#count++ / BLOCK_RECORDS);
      this.#firstKeys[block] ??= key;
      this.#hashes[block] = (Math.imul(this.#hashes[block] ?? 0, 31) + hashOf(key, checksum | 0)) | 0;
      left -= 1 + Math.floor(readBytes / RECORD_BYTES);
    }
    return undefined;
  }

  /** Compares this node with a peer, as far as that peer's hashes have arrived. Returns what to send to it, if anything. */
  compare(peer: NodeId, { blocks, records }: PeerHashes): AuditPayload | undefined {
    if (blocks !== undefined && !this.#compared.has(peer)) {
      this.#compared.add(peer);
      const block = firstDifference(this.#hashes, blocks.hashes);
      if (block !== undefined) return this.#recordsOf(block);
      this.#finished.add(peer);
    } else if (records !== undefined && !this.#finished.has(peer)) {
      this.#finished.add(peer);
      const own = this.#recordsOf(records.block);
      const at = firstDifference(own.hashes, records.hashes);
      // If one node lacks a record, it has a later key at this position. So the smaller key is the one that differs.
      const keys = at === undefined ? [] : [own.keys[at], records.keys[at]];
      [this.key] = [this.key, ...keys].filter((key) => key !== undefined).sort();
    }
    return undefined;
  }

  isFinishedWith(peer: NodeId): boolean {
    return this.#finished.has(peer);
  }

  close(): void {
    this.#view.close();
  }

  #recordsOf(block: number): Extract<AuditPayload, { kind: 'records' }> {
    const keys: string[] = [];
    const hashes: number[] = [];
    const first = this.#firstKeys[block];
    for (const [key, [checksum]] of first === undefined ? [] : this.#view.checksums(first, this.#codec)) {
      keys.push(key.slice(0, KEY_LENGTH_MAX));
      if (hashes.push(hashOf(key, checksum | 0)) === BLOCK_RECORDS) break;
    }
    return { kind: 'records', block, keys, hashes };
  }
}

function firstDifference(one: readonly number[], other: readonly number[]): number | undefined {
  for (let at = 0; at < Math.max(one.length, other.length); at++) if (one[at] !== other[at]) return at;
  return undefined;
}
