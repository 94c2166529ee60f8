import type { Command } from 'commander';
import type { Client } from '../../../../src/client/client.ts';
import {
  type ClusterState,
  type EvaluatedNode,
  PROBLEMS,
} from '../../../../src/client/cluster/cluster-state.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { describeFailure } from '../../../output/failure.ts';
import { formatTime } from '../../../output/output.ts';
import { inspectCluster, requireAccess } from '../../../shared/inspect-cluster.ts';
import { type Finding, printFinding } from './finding.ts';
import { addNotInRotationCommand } from './not-in-rotation.ts';
import { addRefusedCommand } from './refused.ts';
import { addSlowCommand } from './slow.ts';
import { addUnreadyCommand } from './unready.ts';

type Locks = Awaited<ReturnType<Client['locks']['list']>>;

/** Adds `kvorum why`, whose commands diagnose a problem from what the cluster has recorded. */
export function addWhyCommand(program: Command): void {
  const why = program.command('why').description('Explain a problem, with evidence and the next step');
  addNoLeaderCommand(why);
  addSlowCommand(why);
  addNotInRotationCommand(why);
  addRefusedCommand(why);
  addLockedCommand(why);
  addUnreadyCommand(why);
}

/** Adds `kvorum why locked`. */
export function addLockedCommand(parent: Command): void {
  const command = dataCommand(parent, 'locked <lock>', 'Who holds a lock, and since when', [
    'npx kvorum why locked backup',
  ]);
  onCluster(command, async ({ client, call }, lock: string, flags: DataFlags) => {
    printFinding(explainLock(lock, await client.locks.list(call)), flags);
  });
}

export function explainLock(lock: string, locks: Locks): Finding {
  const lockStatus = locks.find(({ name }) => name === lock);
  const [holder] = lockStatus?.holders ?? [];
  if (lockStatus === undefined || holder === undefined)
    return {
      answer: `No process holds the lock ${lock}.`,
      evidence: [],
      next: '`npx kvorum lock list` shows all locks that are held.',
    };
  const { host, program, since, token } = holder;
  return {
    answer: `${program} on ${host} has held the lock ${lock} since ${formatTimestamp(since)}.`,
    evidence: [
      ['fencing token of the holder', String(token)],
      ['waiting processes', String(lockStatus.waiting)],
    ],
    next:
      `The lock is released when its holder exits. If the holder hangs, \`npx kvorum lock break ${lock}\` ` +
      'force-releases it.',
  };
}

/** Adds `kvorum why no-leader`. */
export function addNoLeaderCommand(parent: Command): void {
  const command = dataCommand(parent, 'no-leader', 'Why writes are rejected for lack of a leader', [
    'npx kvorum why no-leader',
  ]);
  onCluster(command, async (cli, flags: DataFlags) => {
    const state = await inspectCluster(cli);
    requireAccess(state);
    printFinding(explainLeader(state), flags);
  });
}

/** Returns a finding that identifies the leader, or explains why there is none. */
export function explainLeader({ leader, nodes, fault }: ClusterState): Finding {
  const evidence = nodes.map((node): readonly [string, string] => [node.endpoint, stateOf(node)]);
  if (fault !== undefined)
    return { answer: sentence(fault.message), evidence, next: describeFailure(fault).advice };
  const diagnosis = `There is a leader: n${leader?.id}, in term ${leader?.term}.`;
  if (leader?.status !== undefined) return { answer: diagnosis, evidence };
  const next = 'Check the network between this host and that node.';
  return { answer: `${diagnosis} It ${PROBLEMS['out-of-reach']}.`, evidence, next };
}

function stateOf({ name, status, error }: EvaluatedNode): string {
  if (status === undefined) return `no response: ${error?.message}`;
  const { role, term, appliedIndex, uptimeMs } = status;
  return `${name} is ${role} in term ${term}, at entry ${appliedIndex}, with an uptime of ${formatTime(uptimeMs)}`;
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`;
}
