/** ETags of records. Each ETag identifies a revision, which enables conditional requests (RFC 9110, section 13.1). */

import type { Conditional } from '../../core/machine/features/shop/shop-types.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { Problem } from '../shared/problem.ts';
import type { RouteResponse } from '../shared/route.ts';

/** Any shop record. A stored record may lack a revision until it next changes. */
interface VersionedRecord {
  readonly modRevision?: Revision;
}

export interface MatchHeaders {
  readonly 'if-match'?: string | undefined;
  readonly 'if-none-match'?: string | undefined;
}

/** Returns the ETag header for a record's revision. */
export function etagHeader({ modRevision = 0 }: VersionedRecord): { readonly etag: string } {
  return { etag: `"${modRevision}"` };
}

/**
 * Returns the option that makes a change conditional on the revisions listed in the request.
 *
 * @param read - reads the record; needed only for `If-None-Match`
 * @throws Problem `changed` if `If-None-Match` matches the current record
 */
export async function conditionOf(
  { 'if-match': ifMatch, 'if-none-match': ifNoneMatch }: MatchHeaders,
  read: () => Promise<VersionedRecord>,
): Promise<Conditional> {
  if (ifNoneMatch !== undefined && matchesEtags(ifNoneMatch, await read()))
    throw new Problem('changed', 'If-None-Match matches the current record');
  return ifMatch === undefined || ifMatch === '*' ? {} : { ifRevisions: revisionsIn(ifMatch) };
}

/**
 * Handles a conditional GET of a record. A client that already has the current revision gets 304 without a body.
 *
 * @throws Problem `changed` if `If-Match` lists only other revisions
 */
export function conditionalResponse(
  { 'if-match': ifMatch = '*', 'if-none-match': ifNoneMatch }: MatchHeaders,
  record: VersionedRecord,
  respond: () => RouteResponse | Promise<RouteResponse>,
): RouteResponse | Promise<RouteResponse> {
  if (!matchesEtags(ifMatch, record)) throw new Problem('changed', 'the record has a different revision');
  const isNotModified =
    ifNoneMatch !== undefined && record.modRevision !== undefined && matchesEtags(ifNoneMatch, record);
  return isNotModified ? { status: 304, headers: etagHeader(record) } : respond();
}

function matchesEtags(tags: string, { modRevision = 0 }: VersionedRecord): boolean {
  return tags === '*' || revisionsIn(tags).includes(modRevision);
}

/**
 * Parses the revisions from a list of ETags. Accepts weak ETags and suffixes such as `-gzip`, which a compressing
 * proxy adds without changing the revision. ETags not issued by the shop are ignored.
 */
function revisionsIn(tags: string): readonly Revision[] {
  return Array.from(tags.matchAll(/"(\d{1,15})(?:-+(?:gzip|br|deflate|zstd))?"/g), ([, digits]) =>
    Number(digits),
  );
}
