import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { NOTIFIER_ELECTION } from '../../../../src/apps/alerts/election-names.ts';
import type { AlertList } from '../../../../src/client/alerts/alerts-client.ts';
import { silencesOf } from '../../../../src/client/alerts/silences-of.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/options.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { note, printDone } from '../../../output/output.ts';
import { hasElectedLeader } from './has-elected-leader.ts';

const NAME = 'test';
const POLL_INTERVAL_MS = 250;
/** Time in ms after which the command checks whether any notifier is running. Most notifications are sent sooner. */
const NOTIFIER_CHECK_AFTER_MS = 1_000;
/** Timeout in ms for the test notification: long enough for a slow channel, or for one retry. */
const NOTIFY_TIMEOUT_MS = 20_000;

/** Adds `kvorum alert test`, which sends a test alert end to end. */
export function addAlertTestCommand(parent: Command): void {
  const command = dataCommand(parent, 'test', 'Raise a test alert to check that it reaches you', [
    'npx kvorum alert test',
  ]);
  onCluster(command, async ({ client, call, signal }, flags: DataFlags) => {
    const source = `test/${process.pid}`;
    const text = 'This is a test: nothing is wrong.';
    const test = { name: NAME, subject: source, severity: 'warning', text, waitMs: 0 } as const;
    await client.alerts.report(source, [test], call);
    if (flags.json !== true)
      note(`raised; waiting up to ${NOTIFY_TIMEOUT_MS / 1_000} s for the notification to be sent`);
    try {
      await waitUntilNotified(client, source, { ...call, signal });
    } finally {
      await client.alerts.report(source, [], { timeoutMs: flags.timeout });
    }
    printDone(flags, { told: true }, 'notification sent; a second one will report the alert as resolved');
  });
}

async function waitUntilNotified(client: Client, source: string, call: CallOptions): Promise<void> {
  const startMs = performance.now();
  for (let passedMs = 0; passedMs < NOTIFY_TIMEOUT_MS; passedMs = performance.now() - startMs) {
    const list = await client.alerts.list(call);
    const alert = list.alerts.find(({ name, subject }) => name === NAME && subject === source);
    if (alert?.told === 'begin') return;
    failIfSilenced(list, source);
    if (passedMs > NOTIFIER_CHECK_AFTER_MS && !(await hasElectedLeader(client, NOTIFIER_ELECTION, call)))
      throw new CommandFailure(
        'NOT_TOLD',
        EXIT.notFoundOrFalse,
        'no running process can send notifications',
        'Start one with a notification channel, such as `npx kvorum alert run --slack URL`: see its --help.',
      );
    await sleep(POLL_INTERVAL_MS, undefined, { signal: call.signal });
  }
  const advice = 'Check the output of `npx kvorum alert run`: it shows which receiver fails, and why.';
  throw new CommandFailure(
    'TIMEOUT',
    EXIT.timedOutOrUnknown,
    'no process sent the notification within 20 s',
    advice,
  );
}

function failIfSilenced({ silences }: AlertList, source: string): void {
  const [silence] = silencesOf({ name: NAME, subject: source }, silences);
  if (silence === undefined) return;
  const { id, until } = silence;
  throw new CommandFailure(
    'NOT_TOLD',
    EXIT.notFoundOrFalse,
    `silence ${id} mutes this alert until ${formatTimestamp(until)}`,
    `\`npx kvorum alert unsilence ${id}\` removes it.`,
  );
}
