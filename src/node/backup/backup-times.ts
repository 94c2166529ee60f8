import { type RootState, STATE_KEY } from '../../core/machine/framework/root-records.ts';
import { LEASES } from '../../core/machine/store/keys/lease-requests.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import type { BackupRecord } from './backup-file.ts';

/** Collects the log time (the cluster's replicated clock) of a backup, and counts its leases and expiring keys. */
export class BackupTimes {
  /** The cluster's log time (its replicated clock) when the backup was taken, in ms. */
  timeMs = 0;
  leases = 0;
  /** Number of keys that have their own TTL. */
  timedKeys = 0;

  add(part: readonly BackupRecord[]): void {
    for (const { key, encoded } of part) {
      if (key === STATE_KEY) this.timeMs = (msgpackCodec.decode(encoded) as RootState).timeMs;
      else if (key.startsWith(`${LEASES}/l`)) this.leases++;
      else if (key.startsWith(`${LEASES}/t`)) this.timedKeys++;
    }
  }
}
