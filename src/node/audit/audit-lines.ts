import type { Principal } from '../../core/machine/framework/requests.ts';
import type { AppliedChange } from '../../core/machine/root/applied-change.ts';
import type { EventRecord } from '../../core/machine/store/history/revision-record.ts';
import { auditLine, KEY_LENGTH_MAX } from './audit-line.ts';

/** Size of the buffer for unwritten lines, in bytes. The longest line needs a third of it. */
const BUFFER_BYTES = 256 * 1024;
/** Maximum size in bytes of the part of a line that follows the key. */
const END_BYTES_MAX = 100;

/** The part of a line before its key, for a change of a single key. */
interface LinePrefix {
  readonly by: Principal;
  readonly wallMs: number;
  readonly machine: string;
  readonly kind: string | undefined;
  readonly eventMachine: string;
  readonly eventKind: string;
  readonly bytes: Uint8Array;
}

/**
 * Buffers unwritten audit log lines, in the format of `auditLine`.
 *
 * Most changes affect one key, and have the same user and timestamp as the previous change. Their lines share a prefix,
 * so its bytes are copied instead of formatted again. Copying takes a third of the time, which matters because every
 * node records every change.
 */
export class AuditLines {
  readonly #buffer: Buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  #length = 0;
  #prefix: LinePrefix | undefined;

  /** Adds the line for a change. Returns false if the buffer is full: call `take`, then try again. */
  add(change: AppliedChange): boolean {
    const event = onlyEvent(change);
    const beginning = this.#prefix;
    if (event !== undefined && beginning !== undefined && sharesPrefix(beginning, change, event))
      return this.#addKey(beginning.bytes, event[1], change);
    const line = auditLine(change);
    // A character takes at most three bytes.
    if (this.#length + 3 * line.length + 1 > BUFFER_BYTES) return false;
    this.#length += this.#buffer.write(`${line}\n`, this.#length);
    if (event !== undefined) this.#prefix = prefixOf(line, change, event);
    return true;
  }

  /** Returns the lines and clears the buffer. The bytes are valid until the next line is added. */
  take(): Uint8Array {
    const lines = this.#buffer.subarray(0, this.#length);
    this.#length = 0;
    return lines;
  }

  #addKey(beginning: Uint8Array, key: string, { revision, index }: AppliedChange): boolean {
    const buffer = this.#buffer;
    let at = this.#length;
    if (at + beginning.length + key.length + END_BYTES_MAX > BUFFER_BYTES) return false;
    buffer.set(beginning, at);
    at += beginning.length;
    for (let position = 0; position < key.length; position++) buffer[at++] = key.charCodeAt(position);
    buffer.set(REVISION, at);
    at = putNumber(buffer, at + REVISION.length, revision);
    buffer.set(INDEX, at);
    at = putNumber(buffer, at + INDEX.length, index);
    buffer.set(END, at);
    this.#length = at + END.length;
    return true;
  }
}

const REVISION: Uint8Array = Buffer.from('"}],"revision":');
const INDEX: Uint8Array = Buffer.from(',"index":');
const END: Uint8Array = Buffer.from('}\n');

/**
 * Returns the only event of a change. Undefined unless there is exactly one event, its key needs no escapes, and the
 * sender acted on its own behalf.
 */
function onlyEvent({ record, actor }: AppliedChange): EventRecord | undefined {
  if (record?.length !== 2 || actor !== undefined) return undefined;
  const [name, events] = record;
  if (typeof name !== 'string' || typeof events === 'string' || events?.length !== 1) return undefined;
  const [event] = events;
  return event !== undefined && isSimple(event[1]) ? event : undefined;
}

/** Whether a key needs neither escaping nor truncation in an audit log line. */
function isSimple(key: string): boolean {
  if (key.length > KEY_LENGTH_MAX) return false;
  for (let position = 0; position < key.length; position++) {
    const code = key.charCodeAt(position);
    if (code < SPACE || code > TILDE || code === QUOTE || code === BACKSLASH) return false;
  }
  return true;
}

const SPACE = 0x20;
const TILDE = 0x7e;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

function sharesPrefix(prefix: LinePrefix, change: AppliedChange, [eventKind]: EventRecord): boolean {
  const { by } = change;
  return (
    prefix.wallMs === change.wallMs &&
    prefix.kind === change.kind &&
    prefix.machine === change.machine &&
    prefix.eventKind === eventKind &&
    prefix.eventMachine === change.record?.[0] &&
    (prefix.by === by || (prefix.by.user === by.user && prefix.by.address === by.address))
  );
}

function prefixOf(line: string, change: AppliedChange, [eventKind, key]: EventRecord): LinePrefix {
  const { by, wallMs, machine, kind, record } = change;
  // Search from the end, since the same text appears earlier in the line if the user name equals the key.
  const end = line.lastIndexOf(`${key}"}],"revision":`);
  const eventMachine = String(record?.[0]);
  return { by, wallMs, machine, kind, eventMachine, eventKind, bytes: Buffer.from(line.slice(0, end)) };
}

/** Writes an integer in decimal digits, and returns the offset after it. */
function putNumber(buffer: Uint8Array, at: number, number: number): number {
  let end = at + 1;
  for (let rest = number; rest >= 10; rest = Math.floor(rest / 10)) end++;
  let rest = number;
  for (let position = end - 1; position >= at; position--) {
    const tens = Math.floor(rest / 10);
    buffer[position] = DIGIT_ZERO + rest - 10 * tens;
    rest = tens;
  }
  return end;
}

const DIGIT_ZERO = 0x30;
