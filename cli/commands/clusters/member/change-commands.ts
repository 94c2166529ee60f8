import type { Command } from 'commander';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { poll } from '../../../../src/lib/process/retry.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { CatchUpTracker } from '../../../../src/operations/node/catch-up-tracker.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { findMember } from '../../../connection/find-member.ts';
import type { Connected } from '../../../connection/run-change.ts';
import { context } from '../../../context.ts';
import { addConfirmFlags, type ConfirmFlags } from '../../../input/confirm.ts';
import { NODE_FORMS, parseNode } from '../../../input/node-name.ts';
import { parseTime, timeOption } from '../../../input/parsers.ts';
import { notFound } from '../../../output/failure.ts';
import { note, print, printDone, printJson } from '../../../output/output.ts';
import { changeVoters } from './change-voters.ts';

interface HoldFlags extends DataFlags {
  readonly for: number;
  readonly reason?: string;
}

const REPLACE_HELP = `
A new node can join and replace a member in one command, on its own host, with an empty directory:
  npx kvorum node --join ENDPOINTS --replace FORMER --port PORT --dir DIR`;

const POLL_INTERVAL_MS = 250;
const PROGRESS_INTERVAL_MS = 1_000;

/** Adds `kvorum member add`, which reserves a member slot for a node that will join. */
export function addAddMemberCommand(parent: Command): void {
  const summary = 'Reserve a member slot for a node that will join from host:port';
  const command = dataCommand(parent, 'add <address>', summary, [
    'npx kvorum member add 10.0.0.4:7401',
  ]).addHelpText(
    'after',
    '\nThis is optional: `npx kvorum node --join ENDPOINTS` reserves a slot automatically.',
  );
  onCluster(command, async ({ client, call }, address: string, flags: DataFlags) => {
    const { id } = await client.members.add(address, call);
    if (flags.json === true) return printJson({ id, address });
    print(String(id));
    note(`reserved a slot for node ${id}; start it on its host, with an empty directory:`);
    note(`  npx kvorum node --join ${flags.endpoints} --address ${address} --dir DIR`);
  });
}

/** Adds the commands that promote, replace and remove members. */
export function addVoteCommands(parent: Command): void {
  addPromoteCommand(parent);
  addReplaceCommand(parent);
  addRemoveCommand(parent);
}

type ChangeFlags = DataFlags & ConfirmFlags;

function addPromoteCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'promote',
    'Promote a learner (non-voting member) to voter, once it has caught up',
    ['npx kvorum member promote n4', 'npx kvorum member promote n4 --timeout 10m'],
  ).argument('<node>', `the learner: ${NODE_FORMS}`, parseNode);
  onCluster(addConfirmFlags(command), async (cli, node: string, flags: ChangeFlags) => {
    const id = await findMember(node, cli);
    const request = ({ client, call }: Connected): Promise<void> => client.members.promote(id, call);
    const change = { question: `Promote node ${id} to voter?`, promoted: id, request };
    const risk = await changeVoters(cli, flags, change, () => onceCaughtUp(cli, flags, id, request));
    if (risk !== undefined) printDone(flags, { promoted: id }, `node ${id} is now a voter\n${risk}`);
  });
}

function addReplaceCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'replace',
    'Replace a member with a learner (non-voting member), once the learner has caught up',
    ['npx kvorum member replace n2 n4'],
  )
    .argument('<former>', `the member to remove: ${NODE_FORMS}`, parseNode)
    .argument('<learner>', 'the learner that replaces it', parseNode)
    .addHelpText('after', REPLACE_HELP);
  onCluster(
    addConfirmFlags(command),
    async (cli, formerName: string, learnerName: string, flags: ChangeFlags) => {
      const former = await findMember(formerName, cli);
      const learner = await findMember(learnerName, cli);
      const question = `Replace node ${former} with node ${learner}?`;
      const request = ({ client, call }: Connected): Promise<void> =>
        client.members.replace(former, learner, call);
      const change = { question, removed: former, promoted: learner, request };
      const risk = await changeVoters(cli, flags, change, () => onceCaughtUp(cli, flags, learner, request));
      if (risk === undefined) return;
      const message = `replaced node ${former} with node ${learner}\n${risk}`;
      printDone(flags, { removed: former, promoted: learner }, message);
    },
  );
}

function addRemoveCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete', 'Permanently remove a member from the cluster', [
    'npx kvorum member delete n2',
    'npx kvorum member delete 10.0.0.2:7401 --dry-run',
  ])
    .aliases(['remove', 'rm'])
    .argument('<node>', `the member: ${NODE_FORMS}`, parseNode)
    .addHelpText('after', '\nThe node stops automatically. Its id is never reused.');
  onCluster(addConfirmFlags(command), async (cli, node: string, flags: ChangeFlags) => {
    const id = await findMember(node, cli);
    const request = ({ client, call }: Connected): Promise<void> => client.members.remove(id, call);
    const change = { question: `Permanently remove node ${id}?`, removed: id, request };
    const risk = await changeVoters(cli, flags, change, () => request(cli));
    if (risk !== undefined) printDone(flags, { removed: id }, `removed node ${id}\n${risk}`);
  });
}

/** Adds `kvorum member hold` and `release`, which start and end maintenance mode. That mode suppresses a member's alarms. */
export function addMemberMaintenanceCommands(parent: Command): void {
  const hold = dataCommand(parent, 'hold', 'Put a member in maintenance mode, which suppresses its alarms', [
    'npx kvorum member hold n2 --for 2h --reason "new disk"',
  ])
    .argument('<node>', `the member: ${NODE_FORMS}`, parseNode)
    .addOption(timeOption('--for <time>', 'duration of maintenance mode', { parse: parseTime, usual: '1h' }))
    .option('--reason <text>', 'comment for other operators');
  onCluster(hold, async (cli, node: string, { for: forMs, reason = '', ...flags }: HoldFlags) => {
    const id = await findMember(node, cli);
    const held = await cli.client.members.hold(id, { ...cli.call, forMs, reason });
    const releaseHint = `\`npx kvorum member release n${id}\` ends it sooner`;
    printDone(
      flags,
      held,
      `node ${id} is in maintenance mode, and raises no alarms, until ${formatTimestamp(held.until)}; ${releaseHint}`,
    );
  });
  const release = dataCommand(parent, 'release', 'Take a member out of maintenance mode', [
    'npx kvorum member release n2',
  ]).argument('<node>', `the member: ${NODE_FORMS}`, parseNode);
  onCluster(release, async (cli, node: string, flags: DataFlags) => {
    const id = await findMember(node, cli);
    if (!(await cli.client.members.release(id, cli.call)))
      throw notFound(`member ${id} is not in maintenance mode`);
    printDone(flags, { released: id }, `node ${id} has left maintenance mode, and raises alarms again`);
  });
}

/**
 * Retries `action` until the deadline while it fails with LEARNER_BEHIND. Meanwhile shows the learner's catch-up
 * progress: on a terminal as one line updated in place, otherwise as a new line every second.
 */
async function onceCaughtUp(
  { client, call }: CliContext,
  { json }: DataFlags,
  learner: number,
  action: (connected: Connected) => Promise<void>,
): Promise<void> {
  const deadlineMs = performance.now() + call.timeoutMs;
  const left = (): CliContext['call'] => ({
    ...call,
    timeoutMs: Math.max(1, deadlineMs - performance.now()),
  });
  const progress = new CatchUpTracker();
  const show = json === true ? (): void => undefined : progressLine(learner);
  await poll({ delayMs: POLL_INTERVAL_MS, signal: call.signal }, async () => {
    try {
      await action({ client, call: left() });
      return true;
    } catch (error) {
      const isBehind = error instanceof StoreError && error.code === 'LEARNER_BEHIND';
      if (!isBehind || performance.now() + POLL_INTERVAL_MS >= deadlineMs) throw error;
    }
    const { members } = await client.members.list(left());
    const found = members.find((member) => member.id === learner);
    if (found?.progress !== undefined) show(progress.describe(found.progress));
    return undefined;
  });
}

function progressLine(learner: number): (description: string) => void {
  let reportedMs = -Infinity;
  return (description) => {
    const isTerminal = context().stderr.isTTY;
    if (!isTerminal && performance.now() - reportedMs < PROGRESS_INTERVAL_MS) return;
    reportedMs = performance.now();
    if (isTerminal) context().stderr.write(`\r\u001B[2Knode ${learner}: ${description}`);
    else note(`node ${learner}: ${description}`);
  };
}
