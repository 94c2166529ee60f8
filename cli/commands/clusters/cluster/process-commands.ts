import type { Command } from 'commander';
import { ClusterError } from '../../../../cluster/cluster-error.ts';
import { ClusterRun } from '../../../../cluster/cluster-run.ts';
import { dirFlag } from '../../../../cluster/dir-flag.ts';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { type LocalPart, waitUntilReady } from '../../../../cluster/local-part.ts';
import { MemberReports } from '../../../../cluster/member-reports.ts';
import { findRunningPart, findPart, notRunningError, requireRunning } from './find-part.ts';
import { changeCommand, type CommandResult } from './run.ts';

const PROCESS_DESCRIPTION = 'a node, the leader or a shop process';

/** Adds the commands that kill, restart, pause and resume one process of a local cluster. */
export function addProcessCommands(parent: Command): void {
  changeCommand(
    parent,
    ['kill <process>', `Kill ${PROCESS_DESCRIPTION}, with SIGKILL`, 'kill leader', 'kill n2'],
    async (cluster, flags, word) => {
      const part = await findPart(cluster, word);
      const { id, process } = part;
      // A crashed process can still be "killed", because the supervisor may be about to restart it.
      const isSupervised = process.hasDied && ClusterRun.present(cluster.directory.path) !== undefined;
      if (!isSupervised && process.state === 'stopped') throw notRunningError(cluster, part);
      await cluster.end(part, 'kill');
      const restart = `npx kvorum cluster restart ${id}${dirFlag(flags)}`;
      return [{ killed: id }, `killed ${process.title}; \`${restart}\` restarts it`];
    },
  );
  changeCommand(
    parent,
    ['restart <process>', 'Restart a process; if it is running, stop it first', 'restart n2'],
    async (cluster, _, word) => restart(cluster, await findPart(cluster, word)),
  );
  changeCommand(
    parent,
    ['pause <process>', `Pause ${PROCESS_DESCRIPTION}, with SIGSTOP`, 'pause leader'],
    async (cluster, flags, word) => {
      const { id, process } = await findRunningPart(cluster, word);
      process.pause();
      const resume = `npx kvorum cluster resume ${id}${dirFlag(flags)}`;
      return [{ paused: id }, `paused ${process.title}; \`${resume}\` resumes it`];
    },
  );
  changeCommand(
    parent,
    ['resume <process>', 'Resume a paused process, with SIGCONT', 'resume n2'],
    async (cluster, _, word) => {
      const { id, process } = await findRunningPart(cluster, word);
      process.resume();
      return [{ resumed: id }, `resumed ${process.title}`];
    },
  );
}

async function restart(cluster: LocalCluster, part: LocalPart): Promise<CommandResult> {
  const { id, kind, process } = part;
  if (typeof id === 'number') await requireMember(cluster, id);
  else requireRunning(cluster);
  const before = part.address();
  await cluster.end(part);
  await cluster.startUnderLock([id]);
  if (kind === 'consul') await waitUntilReady([part]).catch(() => process.requireLiving());
  const [port, portBefore] = [part.address(), before].map((address) => address.split(':').at(-1));
  const hasMoved = kind !== 'consul' && port !== portBefore;
  const moved = hasMoved ? ` at port ${port}, since port ${portBefore} is in use` : '';
  return [{ restarted: id }, `restarted ${process.title}${moved}`];
}

/** Throws ClusterError `bad-request` if the cluster has removed the node, since such a node exits as soon as it starts. */
async function requireMember(cluster: LocalCluster, id: number): Promise<void> {
  // While no leader responds, rely on the node's own record of its removal.
  const reports = await new MemberReports(cluster).read();
  if (reports.some((report) => report.id === id) && !(await cluster.hasRecordedRemoval(id))) return;
  const add = `npx kvorum cluster add${dirFlag({ dir: cluster.directory.path })}`;
  const message = `the cluster has removed node ${id}; \`${add}\` starts a new one`;
  throw new ClusterError('bad-request', message);
}
