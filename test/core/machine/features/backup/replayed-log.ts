import { Readable } from 'node:stream';
import type { AnyMachine } from '../../../../../src/core/machine/framework/machine.ts';
import { readClusterNumber } from '../../../../../src/core/machine/framework/root-records.ts';
import type { Replica } from '../../../../../src/core/replica/replica.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { encodeBackup, readBackup } from '../../../../../src/node/backup/backup-file.ts';
import { decodeLogChunks, type LogChunk } from '../../../../../src/node/backup/log-chunk.ts';
import { LogReplay, type RecoveryTarget } from '../../../../../src/node/backup/log-replay.ts';
import { readLogChunk } from '../../../../../src/node/backup/log-route.ts';

/** A full backup of a replica and its later log, as continuous backup would store them. */
export class ReplayedLog {
  readonly chunks: LogChunk[] = [];
  readonly #backup: readonly Uint8Array[];
  #index: number;

  private constructor(backup: readonly Uint8Array[], index: number) {
    this.#backup = backup;
    this.#index = index;
  }

  static async begin(replica: Replica): Promise<ReplayedLog> {
    const { applied: position, records } = replica;
    const cluster = { clusterId: 'test', clusterNumber: readClusterNumber(records) ?? 0 };
    const header = { ...cluster, revision: replica.status().revision, position, takenMs: 0 };
    const chunks: Uint8Array[] = [];
    for await (const chunk of encodeBackup(() => ({ header, view: records.view() }))) chunks.push(chunk);
    return new ReplayedLog(chunks, position.index);
  }

  /** Reads the entries that the replica has applied since the last call. */
  ship(replica: Replica): void {
    const source = { clusterId: 'test', hasCustomMachines: true };
    this.chunks.push(...decodeLogChunks(readLogChunk(source, replica, this.#index)));
    this.#index = replica.applied.index;
  }

  /** Returns the records after a replay, by default of the whole log. */
  async restore(
    machines: readonly AnyMachine[],
    { revision = Infinity, wallMs = Infinity }: Partial<RecoveryTarget> = {},
  ): Promise<Map<string, unknown>> {
    const backup = await readBackup(Readable.from(this.#backup));
    const replay = await LogReplay.load(backup, machines, { revision, wallMs });
    for (const chunk of this.chunks) replay.apply(chunk);
    const records = new Map<string, unknown>();
    for await (const part of (await readBackup(replay.encode())).records())
      for (const { key, encoded } of part) records.set(key, msgpackCodec.decode(encoded));
    return records;
  }
}

const copy = (value: unknown): unknown => msgpackCodec.decode(msgpackCodec.encode(value).slice());

/** Returns a replica's records as a backup would decode them. */
export function recordsOf({ records }: Replica): Map<string, unknown> {
  return new Map(Array.from(records.range('', undefined), ([key, value]) => [key, copy(value)]));
}
