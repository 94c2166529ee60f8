import type { ListedMessage } from '../../core/machine/features/queue/queue-types.ts';
import { toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { reasonOf } from '../jobs/job-failure.ts';
import type { CallOptions } from '../options.ts';
import { Queue } from '../queue/queue.ts';
import { Execution, Refusal, type WorkflowCode } from './execution.ts';
import { nextMacrotask, replayTurns, RunLog } from './run-log.ts';

/** The result of replaying a workflow's open runs against a handler. */
export interface WorkflowCheck {
  /** Number of runs that were replayed. */
  readonly checked: number;
  /** The runs that the handler would dead-letter, or that its version would skip. */
  readonly stopped: readonly { readonly id: number; readonly customId?: string; readonly reason: string }[];
}

/** Replays each run that is in the workflow's queue. No action runs, and nothing is written. */
export async function checkRuns(
  channel: ClusterChannel,
  code: WorkflowCode,
  options: CallOptions,
): Promise<WorkflowCheck> {
  const queue = new Queue(channel, code.workflow.name);
  const stopped: WorkflowCheck['stopped'][number][] = [];
  let checked = 0;
  for await (const listed of queue.list(options)) {
    const { id, customId } = listed;
    const log = new RunLog(channel, toBinary(queue.name), id, options);
    // The input is read between two reads of the log, since a restart replaces both.
    for (let message: ListedMessage | undefined = listed; message?.workflowVersion !== undefined;) {
      const before = await log.turns(Number.MAX_SAFE_INTEGER);
      message = await queue.get(id, options);
      const recorded = await log.turns(0);
      if (message === undefined || recorded === undefined || recorded.run.epoch !== before?.run.epoch)
        continue;
      const execution = new Execution(code, { ...recorded.run, id, customId, body: message.body });
      const reason =
        (message.workflowVersion ?? 0) > code.workflow.version
          ? `version ${message.workflowVersion} has advanced it, so this one would skip it: raise \`version\``
          : await findStop(execution, recorded.turns);
      if (reason !== undefined) stopped.push({ id, ...(customId !== undefined && { customId }), reason });
      checked++;
      break;
    }
  }
  return { checked, stopped };
}

async function findStop(
  execution: Execution,
  turns: Parameters<typeof replayTurns>[1],
): Promise<string | undefined> {
  try {
    await (turns.length > 0 ? replayTurns(execution, turns) : nextMacrotask());
    if (turns.length === 0) await execution.advance(undefined, execution.parse(undefined));
    execution.checkProgress();
    return execution.end?.kind === 'threw' ? reasonOf(execution.end.error) : undefined;
  } catch (error) {
    if (error instanceof Refusal) return error.message;
    throw error;
  }
}
