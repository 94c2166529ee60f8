import type { AppliedChange } from '../../core/machine/root/applied-change.ts';

/** An entry of the audit log, which records who changed what. It is stored as one line of JSON. */
export interface AuditEntry {
  /** ISO 8601 timestamp, from the leader's clock. */
  readonly time: string;
  readonly user: string;
  /** Person or application on whose behalf `user` acted: for example, the employee for whom the shop sent the change. */
  readonly actor?: string;
  /** Address from which the user connected. */
  readonly address: string;
  /** State machine and kind of the command, such as `kv put`. */
  readonly command: string;
  readonly changes: readonly AuditedKey[];
  /** Number of further changed keys that `changes` omits. */
  readonly more?: number;
  readonly revision: number;
  /** Log index of the command. It is the same on every node. The writes of a batch share it. */
  readonly index: number;
}

export interface AuditedKey {
  readonly machine: string;
  readonly kind: string;
  readonly key: string;
}

/** Maximum number of keys in one audit log line. */
const KEYS_MAX = 20;
/** Maximum number of characters of each key in an audit log line. Longer keys are truncated. */
export const KEY_LENGTH_MAX = 200;

/** Serializes a change as an `AuditEntry`, without a line ending. Builds the JSON by hand, as `JSON.stringify` is slower. */
export function auditLine({
  by,
  actor,
  index,
  revision,
  wallMs,
  machine,
  kind,
  record,
}: AppliedChange): string {
  let changes = '';
  let named = 0;
  let more = 0;
  // The record alternates between a state machine's name and the list of its events.
  let name = machine;
  for (const part of record ?? []) {
    if (typeof part === 'string') {
      name = part;
      continue;
    }
    for (const [eventKind, key] of part) {
      if (named++ >= KEYS_MAX) more++;
      else
        changes += `${changes && ','}{"machine":${quoted(name)},"kind":${quoted(eventKind)},"key":${quoted(displayKey(key))}}`;
    }
  }
  const command = kind === undefined ? machine : `${machine} ${kind}`;
  const behalf = actor === undefined ? '' : `"actor":${quoted(actor)},`;
  const who = `"user":${quoted(by.user)},${behalf}"address":${quoted(by.address)},"command":${quoted(command)}`;
  const position = `${more > 0 ? `"more":${more},` : ''}"revision":${revision},"index":${index}`;
  return `{"time":"${isoTime(wallMs)}",${who},"changes":[${changes}],${position}}`;
}

/** Quotes a string as JSON, with a fast path for strings that need no escapes. */
function quoted(text: string): string {
  return /^[\w ./:*-]*$/.test(text) ? `"${text}"` : JSON.stringify(text);
}

let lastMs = 0;
let lastTime = '';

/** Formats a timestamp. The last result is cached, since all changes applied in one batch have the same time. */
function isoTime(wallMs: number): string {
  if (wallMs !== lastMs) {
    lastMs = wallMs;
    lastTime = new Date(wallMs).toISOString();
  }
  return lastTime;
}

/** Decodes a key for display. Keys are binary strings with one byte per character, but most are text. */
function displayKey(key: string): string {
  const text = /[\u0080-\u00ff]/.test(key) ? Buffer.from(key, 'latin1').toString('utf8') : key;
  return text.length > KEY_LENGTH_MAX ? `${text.slice(0, KEY_LENGTH_MAX)}…` : text;
}
