/** Describes indexes and documents for people. The command line and the dashboard share these texts. */

import type { IndexStatus } from '../../core/machine/features/collection/collection-types.ts';
import { type JsonObject, valueAt } from '../../core/machine/features/collection/document-json.ts';
import { isRecord } from '../../lib/base/is-object.ts';
import { toTypedJson } from '../../lib/codec/typed-json.ts';
import { plural } from '../../lib/text/plural.ts';

/** Describes the state of an index, with the progress of its backfill through `documents`. */
export function indexStateText(index: IndexStatus, documents: number): string {
  const { state, backfilled = 0, violationCount, lackedSpace = false } = index;
  if (lackedSpace) return `${state}, since the store or a disk was full`;
  const percent = Math.floor((100 * backfilled) / Math.max(1, documents));
  const progress = state === 'building' ? ` ${percent} % (${backfilled} of ${documents})` : '';
  return `${state}${progress}${violationCount === 0 ? '' : `, ${plural(violationCount, 'violation')}`}`;
}

/** Returns a document's row in a table: a cell for each of the paths, and the other fields as typed JSON. */
export function documentCells(
  document: object,
  paths: readonly string[],
): { readonly cells: readonly string[]; readonly rest: string } {
  const json = JSON.parse(toTypedJson(document)) as JsonObject;
  const others = Object.entries(json).filter(([name]) => name.includes('.') || !paths.includes(name));
  return {
    cells: paths.map((path) => cellOf(valueAt(json, path))),
    rest: JSON.stringify(Object.fromEntries(others)),
  };
}

function cellOf(json: unknown): string {
  if (typeof json === 'string' && /^[^\s"{]/.test(json) && json === json.trimEnd()) return json;
  return isRecord(json) && typeof json['$date'] === 'string' ? json['$date'] : (JSON.stringify(json) ?? '-');
}
