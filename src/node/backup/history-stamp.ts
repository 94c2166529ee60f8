/**
 * A shipper cannot decrypt its segments. So an encrypted segment has a stamp in its unencrypted header, by which the
 * next shipper recognizes it as part of the cluster's history.
 */

import { createHash } from 'node:crypto';
import { decodeLogged } from '../../core/machine/framework/logged-command.ts';
import type { Entry } from '../../core/raft/entry.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';

/**
 * Returns a hash of the entries' positions, sizes and timestamps, which differ after a rollback. It omits their contents,
 * since a hash of those would let a reader confirm a guessed value.
 */
export function historyStamp(entries: Iterable<Entry>): string {
  const hash = createHash('sha256');
  for (const { index, term, kind, data } of entries) {
    const logged = kind === 'command' ? decodeLogged(msgpackCodec, data) : undefined;
    hash.update(`${index} ${term} ${data.length} ${logged?.timeMs} ${logged?.wallMs}\n`);
  }
  return hash.digest('hex');
}
