import type { ReadRecords, Records } from '../../../records/records.ts';
import type { SpareState } from './spare-requests.ts';

const STATE = 'state';
const NONE: SpareState = { spares: [], silent: [] };

export function readSpares(records: ReadRecords): SpareState {
  return records.get<SpareState>(STATE) ?? NONE;
}

/**
 * Stores the state. Deletes the record instead if there is no spare and no replacement in progress, which also stops
 * the tracking of unresponsive voters.
 */
export function writeSpares(records: Records, state: SpareState): void {
  if (state.spares.length > 0 || state.replacement !== undefined) records.put(STATE, state);
  else records.delete(STATE);
}
