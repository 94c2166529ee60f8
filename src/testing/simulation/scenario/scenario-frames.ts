import type { Entry } from '../../../core/raft/entry.ts';
import type { Message } from '../../../core/raft/message.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { EntryView, MessageView, NodeView, PlayView } from '../play/play-view.ts';
import type { Member } from './cluster.ts';
import { COMMANDS } from './commands.ts';
import { Scenario } from './scenario.ts';

/** One frame of a scenario's animation. Messages are frozen in flight. */
export interface Frame extends Pick<PlayView, 'nodes' | 'cuts' | 'messages'> {
  /** Line number of the last executed command, from 1. */
  readonly line: number;
  readonly command: string;
  /** Description of the command. */
  readonly does: string;
  /** The comment above the command. */
  readonly comment: string;
  /** Lines that the command has printed. */
  readonly printed: readonly string[];
}

const TEXT_LENGTH_MAX = 100_000;
const FRAMES_MAX = 2_000;
const ROUNDS_MAX = 100_000;

const KINDS: Readonly<Record<Exclude<Entry['kind'], 'command'>, string>> = {
  noop: 'new term',
  configuration: 'members',
};

/** Whether a text starts like a scenario rather than like a saved run. */
export function isScenario(text: string): boolean {
  return /^(?:\s*#.*\n|\s*\n)*\s*nodes /.test(text);
}

/**
 * Runs a scenario of the Raft core, and returns one animation frame per command. Each round of automatic message
 * delivery also gets a frame, unless it has only heartbeats.
 *
 * @throws StoreError BAD_REQUEST with the number of the invalid line
 */
export function scenarioFrames(text: string): readonly Frame[] {
  if (text.length > TEXT_LENGTH_MAX) refuse(`a scenario has at most ${TEXT_LENGTH_MAX} characters`);
  const frames: Frame[] = [];
  const numbers = new Map<Message, number>();
  let at: Omit<Frame, 'printed' | 'nodes' | 'cuts' | 'messages'> = {
    line: 1,
    command: '',
    does: '',
    comment: '',
  };
  let rounds = 0;
  const take = (printed: readonly string[]): void => {
    if (frames.length >= FRAMES_MAX) refuse(`a scenario has at most ${FRAMES_MAX} pictures`);
    frames.push({ ...at, printed, ...pictureOf(scenario, numbers) });
  };
  const scenario: Scenario = new Scenario(undefined, () => {
    if (++rounds > ROUNDS_MAX) refuse(`a scenario has at most ${ROUNDS_MAX} rounds of messages`);
    if (scenario.cluster.network.some(({ kind }) => !kind.startsWith('heartbeat'))) take([]);
  });
  for (const command of commandsOf(text)) {
    const { does = '' } = COMMANDS[command.command.split(/\s/)[0] ?? ''] ?? {};
    at = { ...command, does };
    try {
      take(scenario.do(command.command));
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      refuse(`line ${at.line} of the scenario: ${error.message}`);
    }
  }
  if (frames.length === 0) refuse('the scenario has no command, such as "nodes 3"');
  return frames;
}

/** Yields the commands of all blocks, skipping the expected output between `----` and an empty line. */
function* commandsOf(text: string): Generator<Pick<Frame, 'line' | 'command' | 'comment'>> {
  let comment: string[] = [];
  let isOutput = false;
  let isAfterComment = false;
  for (const [at, raw] of text.split(/\r?\n/).entries()) {
    const line = raw.trim();
    if (line === '') isOutput = false;
    else if (line === '----') isOutput = true;
    else if (isOutput) continue;
    else if (line.startsWith('#')) {
      comment = [...(isAfterComment ? comment : []), line.slice(1).trim()];
      isAfterComment = true;
      continue;
    } else yield { line: at + 1, command: line, comment: comment.join(' ') };
    isAfterComment = false;
  }
}

function pictureOf(
  { cluster, cuts }: Scenario,
  numbers: Map<Message, number>,
): Pick<Frame, 'nodes' | 'cuts' | 'messages'> {
  const lanes = new Map<string, number>();
  const positions = cluster.network.map((message) => {
    const lane = `${message.from}>${message.to}`;
    const position = (lanes.get(lane) ?? 0) + 1;
    lanes.set(lane, position);
    return { message, lane, place: position };
  });
  return {
    nodes: cluster.members.map(nodeView),
    cuts: Array.from(cuts, (cut) => cut.split('>').map(Number) as [NodeId, NodeId]),
    messages: positions.map(({ message, lane, place: position }): MessageView => {
      const number = numbers.get(message) ?? numbers.size + 1;
      numbers.set(message, number);
      // The oldest message on a link is drawn closest to its destination.
      const part = 1 - position / ((lanes.get(lane) ?? 1) + 1);
      const { from, to, kind } = message;
      const entries = 'entries' in message ? message.entries.length : 0;
      return { number, from, to, kind, sentMs: -part, arrivesMs: 1 - part, entries };
    }),
  };
}

function nodeView({ config, disk, isUp, raft }: Member): NodeView {
  const inspected = raft.inspect();
  const { role, configuration } = inspected;
  const { hardState, base, entries } = isUp
    ? { hardState: inspected, base: inspected.base, entries: inspected.entries }
    : disk;
  return {
    id: config.id,
    state: isUp ? (role === 'pre-candidate' ? 'candidate' : role) : 'down',
    term: hardState.term,
    votedFor: hardState.vote,
    isMember: configuration.members.has(config.id),
    disk: 'well',
    commitIndex: isUp ? inspected.commitIndex : disk.applied.index,
    storedIndex: isUp ? inspected.stableIndex : disk.lastIndex,
    baseIndex: base.index,
    entries: entries.map(entryView),
  };
}

function entryView({ index, term, kind, data }: Entry): EntryView {
  const text = kind === 'command' ? String.fromCharCode(...data).replace('\0', '') : KINDS[kind];
  return { index, term, text };
}

function refuse(message: string): never {
  throw new StoreError('BAD_REQUEST', message, { advice: 'Correct the scenario, and play it again.' });
}
