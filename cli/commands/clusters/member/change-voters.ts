import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import type { MemberReport } from '../../../../src/wire/admin-frames.ts';
import { checkDryRun, type Connected } from '../../../connection/run-change.ts';
import { canAsk, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';

/** A change of the voter set that a command is about to make. */
export interface VoterChange {
  /** Confirmation prompt, such as `Remove node 3 for good?`. */
  readonly question: string;
  readonly removed?: NodeId;
  /** The learner to promote, or `new` for a node that does not exist yet. */
  readonly promoted?: NodeId | 'new';
  /** Sends the change, for a dry run to check. Absent if it cannot be sent before a new node has joined. */
  readonly request?: (connected: Connected) => Promise<void>;
}

type Voter = Pick<MemberReport, 'id' | 'role' | 'progress'>;

/** Timeout in ms for fetching the member list in non-interactive use. On a timeout, the voter change still proceeds. */
const LIST_TIMEOUT_MS = 2_000;

/**
 * Changes the voter set after the user at the terminal has confirmed. Returns a sentence about the cluster's fault
 * tolerance before and after the change, or undefined after a dry run.
 */
export async function changeVoters(
  connected: Connected,
  flags: ConfirmFlags,
  change: VoterChange,
  action: () => Promise<unknown>,
): Promise<string | undefined> {
  const { client, call } = connected;
  const { question, removed } = change;
  if (change.request !== undefined) await checkDryRun(connected, flags, change.request);
  const isShown = flags.dryRun === true || canAsk();
  const wait = isShown
    ? call
    : { ...call, timeoutMs: Math.min(call.timeoutMs ?? LIST_TIMEOUT_MS, LIST_TIMEOUT_MS) };
  const list = await client.members.list(wait).catch(() => undefined);
  const risk =
    list === undefined
      ? "The cluster's failure tolerance is unknown: `npx kvorum member list` shows its voters."
      : describeRisk(list.members, change);
  const former = list?.members.find(({ id }) => id === removed);
  const gone = former === undefined ? [] : [`node ${former.id} at ${former.address}, permanently`];
  if (!(await isConfirmed(flags, () => ({ question, gone: [...gone, risk] })))) return undefined;
  await action();
  return risk;
}

/** Describes how many failures the cluster tolerates before and after a change of its voters. */
export function describeRisk(
  members: readonly Voter[],
  { removed, promoted }: Omit<VoterChange, 'question'>,
): string {
  const others = members.filter(({ id }) => id !== removed && id !== promoted);
  const progress = members.find(({ id }) => id === promoted)?.progress;
  const after = promoted === undefined ? others : [...others, { role: 'voter', progress } as const];
  return `Node failures that the cluster tolerates: ${failuresSurvived(members)} before, ${failuresSurvived(after)} afterwards.`;
}

/** Returns the number of voters that can fail without losing the quorum. */
function failuresSurvived(members: readonly Omit<Voter, 'id'>[]): number {
  const voters = members.filter(({ role }) => role === 'voter' || role === 'incoming');
  const living = voters.filter(({ progress }) => progress?.recentlyActive !== false);
  const majority = Math.floor(voters.length / 2) + 1;
  return Math.max(0, living.length - majority);
}
