import { readRootState } from '../../machine/framework/root-records.ts';
import { readAuth } from '../../machine/store/auth/auth-records.ts';
import { AUTH } from '../../machine/store/auth/auth-requests.ts';
import { firstReadableRevision, importedRevision } from '../../machine/store/history/epochs.ts';
import { MvccHistoryReader } from '../../machine/store/history/mvcc-history-reader.ts';
import { readEvents } from '../../machine/store/history/read-events.ts';
import type { KvDeleteEvent, KvPutEvent } from '../../machine/store/keys/kv-types.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { Permissions } from '../shared/permissions.ts';
import type { HistorySource } from './watch-hub.ts';

/**
 * Returns a source of the replica's event history. The source always reads the current state, even after a snapshot
 * has replaced the records.
 */
export function historySource(tree: () => RecordTree, permissions: Permissions): HistorySource {
  return {
    get revision(): number {
      return readRootState(tree()).revision;
    },
    get compactedRevision(): number {
      return readRootState(tree()).compactedRevision;
    },
    get importedRevision(): number {
      return importedRevision(tree());
    },
    get wholeRevision(): number | undefined {
      return readRootState(tree()).epoch === undefined ? undefined : firstReadableRevision(tree());
    },
    get permissionState(): object {
      return readAuth(tree().space(AUTH));
    },
    refuse: (by, selection) =>
      permissions.refuse(tree(), by, { kind: 'watch', machine: selection.machine, selection }),
    read: (fromRevision, bytesMax, wants) => readEvents(tree(), fromRevision, bytesMax, wants),
    withPrevious: (events) => {
      const past = new MvccHistoryReader(tree());
      return events.map((event) => {
        const previous = past.before(event.key, event.revision);
        const value = event.value as KvPutEvent | KvDeleteEvent;
        return previous === undefined ? event : { ...event, value: { ...value, previous } };
      });
    },
  };
}
