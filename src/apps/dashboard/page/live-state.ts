import { SECOND_MS } from '../../../lib/base/time-units.ts';
import type { DashboardUpdate, NodeRow, ServiceRow, Summary, UnservedRow } from '../dashboard-update.ts';
import { applyChange } from '../list-change.ts';

/** Snapshot of everything that the page shows. */
export interface PageState {
  /** Whether the server runs SQL; undefined until it has responded. */
  readonly hasSql: boolean | undefined;
  readonly summary: Summary | undefined;
  readonly nodes: readonly NodeRow[];
  /** Services sorted by name. The array keeps its identity until a service changes. */
  readonly services: readonly ServiceRow[];
  /** Whether the complete list of services has arrived, and is empty. */
  readonly hasNoServices: boolean;
  readonly unserved: readonly UnservedRow[];
  /** Entries committed per second in the recent past, newest last. */
  readonly rates: readonly number[];
  /** Data of the current view that has arrived so far, by part name. */
  readonly parts: Readonly<Record<string, unknown>>;
  /** How often the viewer has lost data. Each time, paused views and results are discarded too. */
  readonly resets: number;
}

const RATES_MAX = 120;

const REFUSED: Summary = {
  health: 'warning',
  text: 'You no longer have access. Reload the page to log in.',
  commitIndex: 0,
};

/** The page's state, built from the server's events. Only the latest row of each service is kept. */
export class LiveState {
  #hasSql: boolean | undefined;
  #summary: Summary | undefined;
  #nodes: readonly NodeRow[] = [];
  #unserved: readonly UnservedRow[] = [];
  #services = new Map<string, ServiceRow>();
  /** Sorted services, cached; reset to undefined when a service changes. */
  #sorted: readonly ServiceRow[] | undefined;
  /** Service rows received since an `anew` event. The page shows the previous rows until this list is complete. */
  #incoming: Map<string, ServiceRow> | undefined;
  #hasListedServices = false;
  #rates: readonly number[] = [];
  #parts: PageState['parts'] = {};
  #epoch: string | undefined;
  #resets = 0;
  #counted: { readonly commitIndex: number; readonly atMs: number } | undefined;

  apply(update: DashboardUpdate): void {
    const { anew, summary, nodes, unserved, services = [], gone = [], parts, lists = {}, more } = update;
    if (update.page !== undefined) this.#hasSql = update.hasSql === true;
    if (update.epoch !== undefined && update.epoch !== (this.#epoch ?? update.epoch)) this.#reset();
    this.#epoch = update.epoch ?? this.#epoch;
    if (parts?.['isDenied'] === true) this.#parts = {};
    if (anew === true) this.#incoming = new Map();
    const rows = this.#incoming ?? this.#services;
    for (const row of services) rows.set(row.name, row);
    for (const name of gone) rows.delete(name);
    this.#summary = summary ?? this.#summary;
    this.#nodes = nodes ?? this.#nodes;
    this.#unserved = unserved ?? this.#unserved;
    if (parts !== undefined) this.#parts = { ...this.#parts, ...parts };
    for (const [name, change] of Object.entries(lists))
      this.#parts = { ...this.#parts, [name]: applyChange(this.#parts[name], change) };
    if (more && this.#incoming !== undefined) return;
    if (rows !== this.#services || services.length + gone.length > 0) this.#sorted = undefined;
    this.#hasListedServices ||= this.#incoming !== undefined;
    this.#services = rows;
    this.#incoming = undefined;
  }

  /** Discards all data, because the server no longer admits the viewer. */
  refuse(): void {
    if (this.#summary === REFUSED) return;
    this.#reset();
    this.#epoch = undefined;
    this.#summary = REFUSED;
    this.#nodes = [];
    this.#unserved = [];
    this.#services = new Map();
    this.#sorted = undefined;
    this.#hasListedServices = false;
    this.#rates = [];
  }

  #reset(): void {
    this.#parts = {};
    this.#resets++;
  }

  /** Discards the current view's data when the page switches to another view. */
  leaveView(): void {
    this.#parts = {};
  }

  /** Samples the commit rate since the last call. Call it once per second. */
  count(nowMs: number): void {
    const commitIndex = this.#summary?.commitIndex;
    if (commitIndex === undefined || this.#summary === REFUSED) return;
    const before = this.#counted;
    this.#counted = { commitIndex, atMs: nowMs };
    if (before === undefined) return;
    const perSecond = ((commitIndex - before.commitIndex) * SECOND_MS) / (nowMs - before.atMs);
    this.#rates = [...this.#rates, Math.max(0, Math.round(perSecond))].slice(-RATES_MAX);
  }

  /** An immutable snapshot of the current state. */
  get snapshot(): PageState {
    this.#sorted ??= [...this.#services.values()].toSorted((one, other) => (one.name < other.name ? -1 : 1));
    return {
      hasSql: this.#hasSql,
      summary: this.#summary,
      nodes: this.#nodes,
      services: this.#sorted,
      hasNoServices: this.#hasListedServices && this.#sorted.length === 0,
      unserved: this.#unserved,
      rates: this.#rates,
      parts: this.#parts,
      resets: this.#resets,
    };
  }
}
