import {
  type Alert,
  ALERT_REQUESTS,
  type AlertEvent,
  type AlertList as StoredList,
  type AlertsCommand,
  type AlertsResult,
  type Condition,
  type EventList,
  type PendingAlert,
  type RecordedAction,
  type Silence as StoredSilence,
} from '../../core/machine/features/alerts/alerts-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import { withOwnFields } from '../calls/with-own-fields.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { copyRequest } from '../copy-request.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../options.ts';

export type { Alert, AlertEvent, Condition, PendingAlert };

const REPORT_MS = 60_000;
const SILENCE_MS = 3_600_000;

/** Suppresses notifications for matching alerts for a period of time. */
export interface Silence {
  readonly id: number;
  /** Name of the alerts to silence; empty for all alerts. */
  readonly name: string;
  readonly subject: string;
  readonly reason: string;
  readonly until: Date;
}

export interface AlertList {
  /** Open alerts, oldest first, followed by resolved alerts, newest first. */
  readonly alerts: readonly Alert[];
  /** Conditions that become alerts if they persist, soonest first. */
  readonly pending: readonly PendingAlert[];
  readonly silences: readonly Silence[];
}

export interface ReportOptions extends WriteOptions {
  /** TTL of the report, by default one minute. Repeat the report while the problem persists. */
  readonly ttlMs?: number;
}

/** Options that select the alerts to silence. Without `name` and `subject`, all alerts are silenced. */
export interface SilenceOptions extends WriteOptions {
  readonly name?: string;
  readonly subject?: string;
  /** Duration of the silence: one second to one year, by default one hour. */
  readonly forMs?: number;
  readonly reason?: string;
}

export interface EventOptions extends ReadOptions {
  /** Only events with a higher id. If omitted, the most recent events are listed. */
  readonly after?: number;
  readonly limit?: number;
}

/**
 * The cluster's alerts. Any process may report problems. A condition that persists for its `waitMs` becomes an alert,
 * and `npx kvorum alert run` sends the notifications.
 */
export class AlertsClient {
  readonly #machine;

  constructor(channel: ClusterChannel) {
    this.#machine = builtInMachineClient(channel, ALERT_REQUESTS);
  }

  /**
   * Reports all problems that one process currently sees. Replaces the previous report from the same source.
   *
   * @param source - unique name of the reporting process
   */
  async report(source: string, conditions: readonly Condition[], options: ReportOptions = {}): Promise<void> {
    options = readOptions(arguments, {
      call: 'report()',
      at: 2,
      known: { ...WRITE_OPTIONS, ttlMs: 'number' },
    });
    const { ttlMs = REPORT_MS, ...rest } = options;
    await this.#command({ kind: 'report', source, ttlMs, conditions: copyRequest(conditions) }, rest);
  }

  /** Lists the open alerts and the most recently resolved alerts. */
  async list(options: ReadOptions = {}): Promise<AlertList> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: READ_OPTIONS });
    const { result } = await this.#machine.query({ kind: 'list' }, options);
    const { alerts, pending = [], silences } = result as StoredList;
    return { alerts, pending, silences: silences.map(silenceOf) };
  }

  /** Suppresses notifications for matching alerts for a period of time. The alerts are still listed. */
  async silence(silenceOptions: SilenceOptions = {}): Promise<Silence> {
    if (arguments.length > 0)
      requireArgument(
        arguments[0],
        'an object',
        'the options of silence()',
        "alerts.silence({ name: 'node-down' })",
      );
    silenceOptions = readOptions(arguments, {
      call: 'silence()',
      at: 0,
      known: { ...WRITE_OPTIONS, name: 'selector', subject: 'selector', forMs: 'number', reason: 'string' },
    });
    const { name = '', subject = '', forMs = SILENCE_MS, reason = '', ...options } = silenceOptions;
    const result = await this.#command({ kind: 'silence', name, subject, forMs, reason }, options);
    return silenceOf(expectKind(result, 'silenced').silence);
  }

  /** Removes a silence. Resolves to whether it existed. */
  async unsilence(id: number, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'unsilence()', at: 1, known: WRITE_OPTIONS });
    const result = await this.#command({ kind: 'unsilence', id }, options);
    return result.kind === 'done' && result.existed;
  }

  /**
   * Records which notification was sent for these alerts: that they started (to all recipients, or only to some), or
   * that they were resolved.
   */
  async told(
    state: NonNullable<Alert['told']>,
    ids: readonly number[],
    options: WriteOptions = {},
  ): Promise<void> {
    options = readOptions(arguments, { call: 'told()', at: 2, known: WRITE_OPTIONS });
    await this.#command({ kind: 'told', state, ids }, options);
  }

  /** Records an action that a process took automatically, and the reason. */
  async note(action: RecordedAction, options: WriteOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'note()', at: 1, known: WRITE_OPTIONS });
    await this.#command(withOwnFields({ kind: 'note' }, action), options);
  }

  /** Lists past events, oldest first: alerts, silences and automatic actions. */
  async events(options: EventOptions = {}): Promise<readonly AlertEvent[]> {
    options = readOptions(arguments, {
      call: 'events()',
      at: 0,
      known: { ...READ_OPTIONS, after: 'number', limit: 'number' },
    });
    const { after = 0, limit = 1_000, ...rest } = options;
    const { result } = await this.#machine.query({ kind: 'events', after, limit }, rest);
    return (result as EventList).events;
  }

  async #command(command: AlertsCommand, options: CallOptions): Promise<AlertsResult> {
    const { result } = await this.#machine.command(command, options);
    if (result.kind !== 'refused') return result;
    const what = command.kind === 'silence' ? 'silences' : 'processes that report alerts';
    throw new StoreError('TOO_BUSY', `there are too many ${what}`, { outcome: 'not-applied' });
  }
}

function silenceOf({ id, name, subject, reason, untilWallMs }: StoredSilence): Silence {
  return { id, name, subject, reason, until: new Date(untilWallMs) };
}
