/** A line of a collection's export: the document as typed JSON, and beside its fields its remaining TTL, if it has one. */

import { digitsOf } from '../../../../src/apps/importer/numerals.ts';
import { TTL_MAX_MS } from '../../../../src/core/machine/store/keys/kv-limits.ts';
import { isRecord } from '../../../../src/lib/base/is-object.ts';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';

const LEFT_MS = '$leftMs';

/** @param leftMs - 0 if the document never expires */
export function formatDocumentLine(document: object, leftMs: number): string {
  const json = Object.hasOwn(document, LEFT_MS) ? asPairs(document) : toTypedJson(document);
  return leftMs === 0 ? json : `${json.slice(0, -1)},"${LEFT_MS}":${leftMs}}`;
}

/** Hides a document's own field of that name in the tagged form of an object. */
function asPairs(document: object): string {
  return `{"$object":${toTypedJson(Object.entries(document))}}`;
}

/**
 * Separates a parsed line into its document and its remaining TTL.
 *
 * @throws Error if the TTL is invalid
 */
export function splitDocumentLine(line: unknown): { readonly json: unknown; readonly leftMs?: number } {
  if (!isRecord(line) || !Object.hasOwn(line, LEFT_MS)) return { json: line };
  const { [LEFT_MS]: given, ...json } = line;
  const leftMs = typeof given === 'number' ? given : Number(digitsOf(given));
  if (Number.isInteger(leftMs) && leftMs > 0 && leftMs <= TTL_MAX_MS) return { json, leftMs };
  throw new Error(`${LEFT_MS} must be the remaining TTL in ms, from 1 to ${TTL_MAX_MS}`);
}
