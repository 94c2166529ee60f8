import { SINCE } from '../../../../lib/base/version.ts';
import { field, pageLimit, withDefault } from '../../framework/field.ts';
import { RECORD_BYTES_MAX } from '../../framework/limits.ts';
import type { Requests } from '../../framework/requests.ts';
import type { Steps } from '../../framework/steps.ts';

/** Maximum number of records in one page. */
export const MACHINE_RECORDS_PAGE_MAX = 1000;

/** A custom state machine on one node. */
export interface MachineStatus {
  readonly name: string;
  /** Version of this node's module; 0 if it declares none. */
  readonly version: number;
  /** Version that is active in the cluster, as of the entries applied on this node. */
  readonly activeVersion: number;
  /** Whether the cluster accepts everything in this node's module: its version, commands and fields. */
  readonly isRolledOut: boolean;
  readonly records: number;
  /** Approximate size of the records. */
  readonly bytes: number;
  /** Number of records that a running migration has not reached yet; 0 if none is running. */
  readonly recordsToMigrate: number;
}

/** A migration that cannot continue, because its function fails for a record. */
export interface FailedMigration {
  readonly machine: string;
  readonly version: number;
  readonly key: string;
  readonly message: string;
  /** False if the dry run failed, so that nothing has changed. */
  readonly isActive: boolean;
}

/** A record of a custom state machine, as it is stored. */
export interface MachineRecord {
  /** A binary string, with one character per byte. */
  readonly key: string;
  readonly value: unknown;
  /** Set if a running migration has not converted the value yet. */
  readonly isUnmigrated?: true;
}

/** Reads the records whose keys start with `prefix`, from the key `from`. */
export interface MachineRecordsQuery {
  readonly kind: 'records';
  readonly machine: string;
  readonly prefix: string;
  readonly from: string;
  readonly limit: number;
}

export interface MachineRecordsPage {
  readonly items: readonly MachineRecord[];
  readonly more: boolean;
}

export const MACHINES = 'kvorum-machines';

const KEY = withDefault(field.key({ min: 0, max: RECORD_BYTES_MAX }), '');

/** Reading a custom state machine's records requires the same permission as its queries. */
export const MACHINES_REQUESTS: Requests<never, never, MachineRecordsQuery, Steps<MachineRecordsPage>> = {
  name: MACHINES,
  since: SINCE.machineVersions,
  commands: {},
  queries: {
    records: {
      fields: {
        machine: field.text({ min: 1, max: 64 }),
        prefix: KEY,
        from: KEY,
        limit: pageLimit(MACHINE_RECORDS_PAGE_MAX),
      },
      needs: ({ machine }, asked) => asked.all(machine, 'read'),
    },
  },
};
