import type { Permission } from '../../../core/machine/framework/requests.ts';
import {
  type BatchResult,
  unpackBatch,
  unpackOutcomes,
} from '../../../core/machine/root/batch/batch-requests.ts';
import { isBatch } from '../../../core/machine/root/built-in-requests.ts';
import { TXN } from '../../../core/machine/root/txn/txn-requests.ts';
import type { AuthCommand, AuthResult } from '../../../core/machine/store/auth/auth-types.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { CallRecord } from '../calls.ts';
import { userOf } from '../clients/simulated-client.ts';
import type { CommittedHistory, ReferenceEntry } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { commandsOf } from './batch-writes.ts';

const NAME = 'rights model';

/** The key range whose permissions change during a run. */
export const SECRETS = { from: 'secret/', to: 'secret0' } as const;

/** Permissions on the secret keys as of one log entry. */
interface State {
  readonly isOn: boolean;
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
  readonly users: ReadonlyMap<string, readonly string[]>;
}

/** A range of secret keys that a request reads or writes. */
interface KeyAccess {
  readonly may: 'read' | 'write';
  readonly from: string;
  readonly to: string;
}

/**
 * Checks every request for secret keys against an independent RBAC model:
 * - A command takes effect if and only if its user has the permission at the command's position in the log.
 * - A denied write does not affect the other writes of its batch.
 * - A query is served only from a state in which its user has the permission.
 * - A query is denied only if its user lacked the permission at some time after the query was sent.
 *
 * @throws Violation
 */
export function checkPermissionsHistory(
  calls: readonly CallRecord[],
  reference: Pick<CommittedHistory, 'entries'>,
): void {
  const states = followLog(reference);
  const acked = new AckedIndexes(calls);
  for (const record of calls) checkBatchDenials(record);
  for (const { call, answer, client, callUs } of calls) {
    if (call.kind !== 'query' || call.machine !== 'kv') continue;
    const touched = touchedBy(call.body);
    if (touched.length === 0) continue;
    const user = userOf(client);
    const what = (): string => `${JSON.stringify(call)} of ${user}`;
    if (answer.kind === 'ok') {
      const state = states.findLast(([index]) => index <= answer.index)?.[1];
      claim(
        may(state, user, touched),
        NAME,
        () => `${what()} was answered without a right at ${answer.index}`,
      );
    } else if (answer.kind === 'refused' && answer.code === 'DENIED') {
      const first = call.consistency === 'stale' ? 0 : acked.before(callUs);
      const since = states.filter(([, , until]) => until > first);
      const lacked = since.some(([, state]) => !may(state, user, touched));
      claim(lacked, NAME, () => `${what()} was refused, but had the right since ${first}`);
    }
  }
}

/** Checks that the user of a batch was denied only its writes to secret keys. */
function checkBatchDenials({ call, answer }: CallRecord): void {
  if (!isBatch(call.machine, call.body) || answer.kind === 'unknown') return;
  const outcomes = answer.kind === 'ok' ? unpackOutcomes(answer.result as BatchResult) : undefined;
  unpackBatch(call.body).forEach((write, at) => {
    const outcome = outcomes?.[at] ?? answer;
    if (outcome.kind !== 'refused' || outcome.code !== 'DENIED') return;
    claim(touchedBy(write).length > 0, NAME, () => `${JSON.stringify(write)} was denied with its batch`);
  });
}

/** A range of log indexes during which the permissions did not change, and the permissions in that range. */
type Period = readonly [from: Index, state: State, until: Index];

/** Replays the log, and checks its commands on secret keys. */
function followLog({ entries }: Pick<CommittedHistory, 'entries'>): readonly Period[] {
  const periods: Period[] = [];
  let state: State | undefined;
  let from: Index = 0;
  const owners = new Map<number, string>();
  const decidedStamps = new Set<string>();
  for (const entry of entries.values()) {
    noteOwner(owners, entry);
    commandsOf(entry).forEach((command, part) => checkCommand(command, part, state, owners, decidedStamps));
    const next = changedBy(entry, state);
    if (next === state) continue;
    if (state !== undefined) periods.push([from, state, entry.index]);
    state = next;
    from = entry.index;
  }
  if (state !== undefined) periods.push([from, state, Infinity]);
  return periods;
}

function noteOwner(owners: Map<number, string>, { logged, outcome }: ReferenceEntry): void {
  if (logged.machine !== 'sessions' || outcome.kind !== 'applied') return;
  const { kind, by } = logged.body as { readonly kind: string; readonly by?: { readonly user: string } };
  const { id } = outcome.result as { readonly id: number };
  if (kind === 'open') owners.set(id, by?.user ?? 'anonymous');
}

/** @param part - position of the command among those of its entry */
function checkCommand(
  { index, logged, outcome, effective }: ReferenceEntry,
  part: number,
  state: State | undefined,
  owners: ReadonlyMap<number, string>,
  decidedStamps: Set<string>,
): void {
  const { session, body, machine } = logged;
  if (session === undefined || (machine !== 'kv' && machine !== TXN)) return;
  const touched = touchedBy(body);
  if (touched.length === 0) return;
  const stamp = `${session.id}/${session.sequence}/${part}`;
  const isDenied = outcome.kind === 'refused' && outcome.code === 'DENIED';
  // A retry gets the original result, even if the permissions have changed since.
  const isFirst = !decidedStamps.has(stamp);
  if (isDenied || effective) decidedStamps.add(stamp);
  if (!isFirst || (!isDenied && !effective)) return;
  const user = owners.get(session.id) ?? 'anonymous';
  const isAllowed = may(state, user, touched);
  claim(
    isAllowed === effective,
    NAME,
    () =>
      `entry ${index}, ${JSON.stringify(body)} of ${user}, ${effective ? 'took effect without a right' : 'was denied in spite of a right'}`,
  );
}

/** Returns the permissions after a log entry. Undefined until the first entry that changes permissions. */
function changedBy(
  { logged, outcome, effective }: ReferenceEntry,
  before: State | undefined,
): State | undefined {
  if (!effective || outcome.kind !== 'applied') return before;
  if (logged.machine === 'kvorum-auth') {
    const isDone = (outcome.result as AuthResult).kind === 'done';
    return isDone ? after(before, logged.body as AuthCommand) : before;
  }
  if (logged.machine !== TXN || (outcome.result as { readonly kind: string }).kind !== 'txn') return before;
  // Reads only the `success` branch: the workload's only transaction that changes permissions has no other branch.
  const { success } = logged.body as {
    readonly success: readonly { readonly machine?: string; readonly body?: unknown }[];
  };
  return success
    .filter(({ machine }) => machine === 'kvorum-auth')
    .reduce((state: State | undefined, { body }) => after(state, body as AuthCommand), before);
}

const EMPTY: State = { isOn: false, roles: new Map(), users: new Map() };

function after(before: State = EMPTY, command: AuthCommand): State {
  switch (command.kind) {
    case 'set-mode':
      return { ...before, isOn: command.mode === 'on' };
    case 'put-role':
      return { ...before, roles: new Map([...before.roles, [command.name, command.rights]]) };
    case 'put-user':
      return { ...before, users: new Map([...before.users, [command.name, command.roles ?? []]]) };
    case 'grant':
    case 'revoke': {
      const others = (before.users.get(command.user) ?? []).filter((role) => role !== command.role);
      const roles = command.kind === 'grant' ? [...others, command.role] : others;
      return { ...before, users: new Map([...before.users, [command.user, roles]]) };
    }
    default:
      return before;
  }
}

function may(state: State | undefined, user: string, touched: readonly KeyAccess[]): boolean {
  if (state === undefined || !state.isOn) return true;
  const permissions = (state.users.get(user) ?? []).flatMap((role) => state.roles.get(role) ?? []);
  return touched.every(({ may: verb, from, to }) =>
    permissions.some(
      (right) =>
        right.machine === 'kv' && right.may === verb && right.from <= from && to <= (right.to ?? '\xff'),
    ),
  );
}

/** Returns the secret keys that a request reads and writes, including all branches of a transaction. */
function touchedBy(body: unknown): readonly KeyAccess[] {
  const {
    kind,
    key,
    from,
    to,
    previous,
    success = [],
    failure = [],
  } = body as {
    readonly kind: string;
    readonly key?: string;
    readonly from?: string;
    readonly to?: string;
    readonly previous?: boolean;
    readonly success?: readonly unknown[];
    readonly failure?: readonly unknown[];
  };
  if (kind === 'txn') return [...success, ...failure].flatMap(touchedBy);
  if (kind === 'range' && from === SECRETS.from && to !== undefined) return [{ may: 'read', from, to }];
  if (key?.startsWith(SECRETS.from) !== true) return [];
  const one = { from: key, to: `${key}\0` };
  if (kind === 'get') return [{ may: 'read', ...one }];
  return [{ may: 'write', ...one }, ...(previous === true ? [{ may: 'read', ...one } as const] : [])];
}

/** The highest log index that clients had learned from completed calls, over time. */
class AckedIndexes {
  readonly #indexes: (readonly [atUs: number, index: Index])[] = [];

  constructor(calls: readonly CallRecord[]) {
    let last = 0;
    for (const { answer, returnUs } of calls) {
      if (answer.kind !== 'ok' || answer.index <= last) continue;
      last = answer.index;
      this.#indexes.push([returnUs, last]);
    }
  }

  before(atUs: number): Index {
    return this.#indexes.findLast(([ackedUs]) => ackedUs <= atUs)?.[1] ?? 0;
  }
}
