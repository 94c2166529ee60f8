import { SPARE_REQUESTS, type SpareState } from '../core/machine/features/spare/spare-requests.ts';
import { StoreError } from '../lib/base/errors.ts';
import type { NodeId } from '../lib/base/flavor.ts';
import { readOptions } from '../lib/base/read-options.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from './calls/option-rules.ts';
import type { ClusterChannel } from './cluster-channel.ts';
import { expectKind, builtInMachineClient } from './machine-client.ts';
import type { ReadOptions, WriteOptions } from './options.ts';

/** Conditions under which a spare replaces a voter. */
export interface SpareTerms {
  /** Time in ms for which a voter must be unresponsive before it is replaced: 5 s to 30 days, by default 10 minutes. */
  readonly afterMs?: number | undefined;
  /** Whether the cluster only reports what the spare would do. */
  readonly dryRun?: boolean | undefined;
}

/** The spares of a cluster, and the unresponsive voters that they may replace. */
export interface SpareReport {
  readonly spares: readonly {
    readonly id: NodeId;
    readonly afterMs: number;
    readonly dryRun: boolean;
  }[];
  /** Voters that do not respond to the leader, and for how long. Tracked only while there is a spare. */
  readonly silent: readonly { readonly id: NodeId; readonly silentMs: number }[];
  /** The replacement in progress, if any. */
  readonly replacing?: { readonly former: NodeId; readonly spare: NodeId };
}

const AFTER_MS = 600_000;

/** Manages spares: learners that automatically replace a voter that has been unresponsive for a set time. */
export class SparesClient {
  readonly #machine;

  constructor(channel: ClusterChannel) {
    this.#machine = builtInMachineClient(channel, SPARE_REQUESTS);
  }

  /** Makes a learner a spare, or changes its `SpareTerms`. A spare that stops being a learner also stops being a spare. */
  async offer(id: NodeId, options: SpareTerms & WriteOptions = {}): Promise<void> {
    options = readOptions(arguments, {
      call: 'offer()',
      at: 1,
      known: { ...WRITE_OPTIONS, afterMs: 'number', dryRun: 'boolean' },
    });
    const { afterMs = AFTER_MS, dryRun = false, ...call } = options;
    const command = { kind: 'offer', member: id, afterMs, dryRun } as const;
    const { result } = await this.#machine.command(command, call);
    if (result.kind === 'refused')
      throw new StoreError('TOO_BUSY', 'there are already too many spares', { outcome: 'not-applied' });
  }

  /** Stops a learner from acting as a spare. Resolves to false if it was not a spare. */
  async withdraw(id: NodeId, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'withdraw()', at: 1, known: WRITE_OPTIONS });
    const { result } = await this.#machine.command({ kind: 'withdraw', member: id }, options);
    return expectKind(result, 'withdrawn').existed;
  }

  async list(options: ReadOptions = {}): Promise<SpareReport> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: READ_OPTIONS });
    return reportOf((await this.#machine.query({ kind: 'list' }, options)).result);
  }
}

function reportOf({ spares, silent, replacement }: SpareState): SpareReport {
  return {
    spares: spares.map(({ member: id, afterMs, dryRun }) => ({ id, afterMs, dryRun })),
    silent: silent.map(({ member: id, silentMs }) => ({ id, silentMs })),
    ...(replacement && { replacing: { former: replacement.former, spare: replacement.spare } }),
  };
}
