import type { DocumentKey } from '../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../core/machine/features/collection/document-json.ts';
import { encodeKey } from '../core/machine/features/collection/index-keys.ts';
import { byteOrder } from '../lib/base/binary-string.ts';
import { partitionPoint } from '../lib/base/partition-point.ts';

/** The last document of each key; undefined if it was removed. */
export type Writes = ReadonlyMap<DocumentKey, JsonObject | undefined>;

interface Block {
  readonly first: DocumentKey;
  /** The documents in JSON, separated by commas. */
  readonly text: Buffer;
}

/** A change parses and rewrites one block. */
const BLOCK_DOCUMENTS_MAX = 16;
/** DuckDB holds the text of one conversion in parsed form, so this bounds its memory. */
const LIST_BYTES = 1_024 * 1_024;

/** The text of a collection's documents, in the order of their keys and outside the JavaScript heap. */
export class DocumentBlocks {
  bytes = 0;
  count = 0;
  readonly #keyField: string;
  readonly #blocks: Block[] = [];

  constructor(keyField: string) {
    this.#keyField = keyField;
  }

  keyOf(document: JsonObject): DocumentKey {
    return document[this.#keyField] as DocumentKey;
  }

  /** Adds documents that follow all others. */
  append(documents: readonly JsonObject[]): void {
    this.#blocks.push(...this.#pack(documents));
  }

  /** Returns the writes that undo these. */
  write(writes: Writes): Writes {
    const undo = new Map<DocumentKey, JsonObject | undefined>();
    for (const [at, keys] of this.#byBlock(writes.keys())) {
      const documents = this.#read(at);
      this.count -= documents.size;
      this.bytes -= this.#blocks[at]?.text.length ?? 0;
      for (const key of keys) {
        const document = writes.get(key);
        undo.set(key, documents.get(key));
        if (document === undefined) documents.delete(key);
        else documents.set(key, document);
      }
      const sorted = [...documents.values()].sort((a, b) => compareKeys(this.keyOf(a), this.keyOf(b)));
      this.#blocks.splice(at, 1, ...this.#pack(sorted));
    }
    return undo;
  }

  *documents(): Generator<JsonObject> {
    for (const at of this.#blocks.keys()) yield* this.#read(at).values();
  }

  /** Yields all documents, or those with these keys, as lists in JSON. */
  *lists(keys?: Iterable<DocumentKey>): Generator<string> {
    let list = '';
    for (const text of this.#texts(keys)) {
      list += list === '' ? text : `,${text}`;
      if (list.length < LIST_BYTES) continue;
      yield `[${list}]`;
      list = '';
    }
    if (list !== '') yield `[${list}]`;
  }

  *#texts(keys: Iterable<DocumentKey> | undefined): Generator<string> {
    if (keys === undefined) for (const { text } of this.#blocks) yield text.toString();
    for (const [at, wanted] of this.#byBlock(keys ?? [])) {
      const documents = this.#read(at);
      for (const key of wanted) if (documents.has(key)) yield JSON.stringify(documents.get(key));
    }
  }

  #read(at: number): Map<DocumentKey, JsonObject> {
    const documents = JSON.parse(`[${this.#blocks[at]?.text.toString() ?? ''}]`) as JsonObject[];
    return new Map(documents.map((document) => [this.keyOf(document), document]));
  }

  /** Groups keys by the position of their block, the last first, so that a split moves none that follows. */
  #byBlock(keys: Iterable<DocumentKey>): readonly (readonly [number, readonly DocumentKey[]])[] {
    const blockOf = (key: DocumentKey): number =>
      Math.max(0, partitionPoint(this.#blocks, ({ first }) => compareKeys(first, key) <= 0) - 1);
    return [...Map.groupBy(keys, blockOf)].sort(([a], [b]) => b - a);
  }

  #pack(documents: readonly JsonObject[]): readonly Block[] {
    const size = Math.ceil(documents.length / Math.ceil(documents.length / BLOCK_DOCUMENTS_MAX));
    const blocks: Block[] = [];
    for (const [at, document] of documents.entries()) {
      if (at % size !== 0) continue;
      const text = Buffer.from(JSON.stringify(documents.slice(at, at + size))).subarray(1, -1);
      this.bytes += text.length;
      blocks.push({ first: this.keyOf(document), text });
    }
    this.count += documents.length;
    return blocks;
  }
}

/** Orders keys as the store does. */
export function compareKeys(one: DocumentKey, other: DocumentKey): number {
  if (typeof one === 'number' && typeof other === 'number') return one - other;
  // Below the surrogates, UTF-16 sorts as UTF-8 does.
  if (typeof one === 'string' && typeof other === 'string' && !/[\ud800-\uffff]/.test(one))
    return byteOrder(one, other);
  return byteOrder(encodeKey(one), encodeKey(other));
}
