import type { Command } from 'commander';
import { JOB_ATTEMPTS_DEFAULT, defineJob } from '../../../src/client/jobs/define-job.ts';
import { SCHEDULED_BODY } from '../../../src/client/jobs/run-job-schedule.ts';
import { ATTEMPTS_MAX } from '../../../src/core/machine/features/queue/queue-limits.ts';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { context } from '../../context.ts';
import { timeParser, wholeParser } from '../../input/parsers.ts';
import { badUsage } from '../../output/failure.ts';
import { printDone } from '../../output/output.ts';
import { ANY_INPUT } from './queue/any-input.ts';
import { workByCommand, workCommand, type WorkFlags } from './queue/command-worker.ts';
import { nextRunMs, formatScheduleTime } from './queue/schedule-times.ts';

const EVERY_MS_MIN = 1_000;
const EVERY_MS_MAX = 366 * DAY_MS;
const parseAttempts = wholeParser(1, ATTEMPTS_MAX);
const FORM =
  "usage: npx kvorum schedule NAME '30 6 * * mon-fri' -- COMMAND, or --every 5m instead of the cron expression";

interface ScheduleFlags extends WorkFlags {
  readonly every?: number;
  readonly timeZone?: string;
  readonly attempts: number;
}

/** Adds `kvorum schedule`, a distributed crontab. */
export function addScheduleCommand(program: Command): void {
  const summary = 'Run a command on a schedule, on one of several hosts';
  workCommand(program, 'schedule <name> [words...]', summary, [
    "npx kvorum schedule report '30 6 * * mon-fri' --time-zone Europe/Berlin -- ./report.sh",
    'npx kvorum schedule sync --every 5m -- ./sync.sh',
    'npx kvorum queue run report                        # runs it now',
    'npx kvorum queue delete report --schedule          # once no host runs the schedule',
  ])
    .usage("<name> '<minute hour day month weekday>' [options] -- <command...>")
    .option('--time-zone <name>', 'such as Europe/Berlin, or local (default: UTC)')
    .option(
      '--every <time>',
      'interval between runs, instead of a cron expression',
      timeParser({ min: EVERY_MS_MIN, max: EVERY_MS_MAX }),
    )
    .option(
      '--attempts <count>',
      'maximum number of attempts for each scheduled run',
      parseAttempts,
      JOB_ATTEMPTS_DEFAULT,
    )
    .action(async (name: string, args: readonly string[], flags: ScheduleFlags) => {
      await runAtTimes(name, args, flags);
    });
}

function runAtTimes(name: string, args: readonly string[], flags: ScheduleFlags): Promise<void> {
  const { cron, command } = splitArguments(args, flags);
  const { every: everyMs, timeZone, attempts } = flags;
  checkUsage(cron, command, flags);
  const times = everyMs === undefined ? { cron, timeZone } : { everyMs };
  const job = { ...defineJob(name, { ...times, attempts }), input: ANY_INPUT };
  // A scheduled run gets empty input, as with cron.
  const nothing = Buffer.from(SCHEDULED_BODY);
  return workByCommand(flags, {
    command,
    concurrency: 1,
    job,
    inputOf: ({ body }) => (nothing.equals(body) ? new Uint8Array() : body),
    onFree: () => {
      const { text = '' } = job.schedule ?? {};
      const nextMs = nextRunMs(text);
      if (nextMs === undefined) return;
      const next = { event: 'next', queue: name, at: new Date(nextMs) };
      printDone(flags, next, `${name} runs next at ${formatScheduleTime(text, nextMs)}`);
    },
  });
}

/**
 * Splits the arguments at `--` into the cron expression and the command. Without `--`, the first argument is the cron
 * expression, unless `--every` is given.
 */
function splitArguments(
  words: readonly string[],
  { every }: ScheduleFlags,
): { readonly cron: string; readonly command: readonly string[] } {
  const { args } = context();
  const end = args.indexOf('--');
  const times = end === -1 ? (every === undefined ? 1 : 0) : words.length - (args.length - end - 1);
  return { cron: words.slice(0, times).join(' '), command: words.slice(times) };
}

/** @throws CommandFailure if arguments are missing or conflict */
function checkUsage(cron: string, command: readonly string[], { every, timeZone }: ScheduleFlags): void {
  if (command.length === 0 || (cron === '' && every === undefined)) throw badUsage(FORM);
  if (every === undefined) return;
  if (cron !== '') throw badUsage(`--every cannot be used with the cron expression ${JSON.stringify(cron)}`);
  if (timeZone !== undefined) throw badUsage('--time-zone applies to a cron expression, not to --every');
}
