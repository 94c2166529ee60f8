import { type Command, Option } from 'commander';
import { isCatchingUp } from '../../../../src/client/cluster/cluster-state.ts';
import type { MemberList } from '../../../../src/client/members-client.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { describeSnapshotProgress } from '../../../../src/operations/node/catch-up-tracker.ts';
import type { MemberReport } from '../../../../src/wire/admin-frames.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { note, printJson, printTable } from '../../../output/output.ts';
import { spareNotes } from './spare-notes.ts';

const HEADINGS = ['MEMBER', 'ROLE', 'STATE', 'MATCH', 'BEHIND', 'ADDRESS'];
/** Fraction of the timeout during which only the leader is queried. After that, any node may respond. */
const LEADER_TIMEOUT_FRACTION = 0.5;

/** Adds `kvorum member list`, which shows the members and how far each has caught up. */
export function addListMembersCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List the members and their replication progress', [
    'npx kvorum member list',
    'npx kvorum member list --json',
  ])
    .alias('ls')
    // For the translated commands of consul, which fail without a leader.
    .addOption(new Option('--needs-leader').hideHelp());
  onCluster(command, async (cli, flags: DataFlags & { readonly needsLeader?: boolean }) => {
    const list = await (flags.needsLeader === true ? cli.client.members.list(cli.call) : listMembers(cli));
    const consistency = list.nodeId === list.leader ? 'linearizable' : 'stale';
    const call = { ...cli.call, consistency } as const;
    // The members are listed even if the spares and maintenance modes cannot be read, as without the permission.
    const spares = await cli.client.spares.list(call).catch(() => undefined);
    if (flags.json === true) return printJson({ ...toJson(list), ...spares });
    printMembers(list, new Set(spares?.spares.map(({ id }) => id)));
    // Without a leader, no spare can replace a member.
    for (const line of spares === undefined || list.leader === undefined ? [] : spareNotes(spares))
      note(line);
    const holds = await cli.client.members.holds(call).catch(() => []);
    for (const { id, until, reason } of holds) {
      const why = reason === '' ? '' : ` (${reason})`;
      note(
        `node ${id} is in maintenance mode until ${formatTimestamp(until)}${why}; \`npx kvorum member release ${id}\` ends it`,
      );
    }
  });
}

/** Fetches the member list from the leader. If no leader responds, falls back to a stale read from any node. */
async function listMembers({ client, call }: CliContext): Promise<MemberList> {
  try {
    return await client.members.list({ ...call, timeoutMs: call.timeoutMs * LEADER_TIMEOUT_FRACTION });
  } catch (error) {
    if (!(error instanceof StoreError) || error.code === 'ABORTED') throw error;
    // A stale read could come from either cluster.
    if (error.code === 'CLUSTER_MISMATCH') throw error;
    const timeoutMs = call.timeoutMs * (1 - LEADER_TIMEOUT_FRACTION);
    const list = await client.members.list({ ...call, timeoutMs, consistency: 'stale' });
    note(`no leader responds (${error.code}): this list comes from node ${list.nodeId} and may be stale`);
    return list;
  }
}

function toJson({ leader, term, settled, members }: MemberList): Readonly<Record<string, unknown>> {
  return { leader: leader ?? null, term, settled, members };
}

function printMembers({ leader, settled, members }: MemberList, spares: ReadonlySet<number>): void {
  printTable(
    HEADINGS,
    members.map((member) => [
      `n${member.id}`,
      member.id === leader ? 'leader' : spares.has(member.id) ? 'spare' : member.role,
      stateOf(member),
      ...positionOf(member),
      member.address,
    ]),
  );
  if (!settled) note('a membership change is in progress');
}

function stateOf({ incarnation, role, progress }: MemberReport): string {
  if (role === 'learner' && incarnation === '') return 'place kept free';
  if (progress === undefined) return '-';
  if (!progress.recentlyActive) return 'no answer';
  if (progress.state === 'snapshot') return `snapshot ${describeSnapshotProgress(progress)}`;
  if (progress.state === 'probe') return 'being probed';
  return isCatchingUp({ progress }) ? 'catching up' : 'up';
}

/** Returns the cells MATCH and BEHIND. A leader knows neither until the member has confirmed a part of its log. */
function positionOf({ progress }: MemberReport): readonly [match: string, behind: string] {
  if (progress === undefined || (progress.matchIndex === 0 && progress.state === 'probe')) return ['-', '-'];
  const { matchIndex, entriesBehind, bytesBehind } = progress;
  const behind = `${plural(entriesBehind, 'entry', 'entries')}, ${sizeText(bytesBehind)}`;
  return [String(matchIndex), entriesBehind === 0 ? '0' : behind];
}
