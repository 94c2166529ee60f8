import type { Index } from '../../../../lib/base/flavor.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { At } from '../../framework/machine.ts';
import { addEvent } from '../alerts/alerts-records.ts';
import { ALERTS, type RecordedAction } from '../alerts/alerts-requests.ts';
import { membersInMaintenance } from '../maintenance/maintenance-records.ts';
import { readSpares, writeSpares } from './spare-records.ts';
import {
  type SpareObservation,
  type SpareObservationBody,
  SPARES,
  type SpareState,
  type UnresponsiveVoter,
} from './spare-requests.ts';

/**
 * Context for applying a leader's report of unresponsive voters (`SpareObservation`): the log position, and whether
 * any member is in maintenance mode (`isHeld`).
 */
export interface ObservationContext {
  readonly index: Index;
  /** Log time, ms. */
  readonly timeMs: number;
  readonly isHeld: boolean;
}

/** State after a leader's `SpareObservation` is applied, and the action to report to operators, if any. */
export interface ObservationResult {
  readonly state: SpareState;
  readonly action?: RecordedAction;
}

/** Applies the leader's report of unresponsive voters. */
export function recordSpareObservation(
  tree: RecordTree,
  body: SpareObservationBody,
  { index, timeMs, wallMs }: At,
): void {
  const records = tree.space(SPARES);
  const isHeld = membersInMaintenance(tree, wallMs).size > 0;
  const at = { index, timeMs, isHeld };
  const { state, action } = applyObservation(readSpares(records), body.spares, at);
  writeSpares(records, state);
  if (action !== undefined) addEvent(tree.space(ALERTS), action, wallMs);
}

/**
 * Returns the state after a leader's report of unresponsive voters. This function, not the leader, decides whether a
 * spare replaces a voter: it runs in log order, whereas the leader may not have known about maintenance mode or about
 * another leader's reports.
 */
export function applyObservation(
  state: SpareState,
  note: SpareObservation,
  at: ObservationContext,
): ObservationResult {
  const spares = state.spares.filter(({ member }) => !note.gone.includes(member));
  const { replacement } = state;
  // Reset the unresponsive time of all other voters, so that a leader with a bad connection cannot replace many
  // voters at once.
  if (note.end === 'done' && replacement !== undefined) {
    const { former, spare, silentMs } = replacement;
    const reason = reasonOf(silentMs, `spare n${spare} took its place`);
    return { state: { spares, silent: [] }, action: { name: 'replaced', subject: `n${former}`, reason } };
  }
  const silent = note.silent.map((each) => silenceOf(state, each, at.timeMs));
  if (replacement === undefined) return decide({ spares, silent }, note.begin, at);
  return { state: note.end === undefined ? { spares, silent, replacement } : { spares, silent } };
}

/**
 * Updates a voter's unresponsive time to the smaller of the leader's reported `silentMs` and the log time elapsed
 * since the voter was first reported.
 */
function silenceOf(
  state: SpareState,
  { member, silentMs }: SpareObservation['silent'][number],
  timeMs: number,
): UnresponsiveVoter {
  const known = state.silent.find((silence) => silence.member === member) ?? { member, sinceMs: timeMs };
  return { ...known, silentMs: Math.min(silentMs, timeMs - known.sinceMs) };
}

function decide(
  state: SpareState,
  begin: SpareObservation['begin'],
  { index, isHeld }: ObservationContext,
): ObservationResult {
  const spare = state.spares.find(({ member }) => member === begin?.spare);
  const silence = state.silent.find(({ member }) => member === begin?.former);
  if (spare === undefined || silence === undefined) return { state };
  const { member: former, silentMs } = silence;
  if (isHeld || silentMs < spare.afterMs) return { state };
  if (!spare.dryRun)
    return { state: { ...state, replacement: { former, spare: spare.member, silentMs, index } } };
  const reported: UnresponsiveVoter = { ...silence, isTold: true };
  const reason = reasonOf(silentMs, `spare n${spare.member} would take its place`);
  return {
    state: { ...state, silent: state.silent.map((each) => (each === silence ? reported : each)) },
    action: { name: 'dry-run', subject: `n${former}`, reason },
  };
}

function reasonOf(silentMs: number, what: string): string {
  const seconds = Math.round(silentMs / 1_000);
  const time = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `it did not answer for ${time}: ${what}`;
}
