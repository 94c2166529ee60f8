import type { LoggedCommand } from '../../../core/machine/framework/command.ts';
import { decodeLogged } from '../../../core/machine/framework/logged-command.ts';
import type { Entry } from '../../../core/raft/entry.ts';
import type { Message } from '../../../core/raft/message.ts';
import { displayText } from '../../../lib/base/binary-string.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import { msgpackCodec } from '../../../lib/codec/msgpack-codec.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import { glyphOf } from '../reports/timeline.ts';
import type { Failure } from '../run.ts';
import type { Flight } from './flights.ts';
import type { ManualCall } from './manual-calls.ts';
import { MUTANTS } from './mutants.ts';
import type { PlayedRun } from './played-run.ts';
import type { PlayAction, PlaySetup } from './saved-run.ts';

/** Everything that the page shows of a run at one point in time, as plain values. */
export interface PlayView {
  readonly setup: PlaySetup;
  readonly nowMs: number;
  readonly trace: string;
  readonly nodes: readonly NodeView[];
  /** The links that are cut, by direction. */
  readonly cuts: readonly (readonly [from: NodeId, to: NodeId])[];
  readonly messages: readonly MessageView[];
  /** Messages that recently arrived or were lost, so that their whole path can be drawn. */
  readonly ended: readonly EndedView[];
  readonly calls: readonly ManualCall[];
  readonly deeds: readonly PlayAction[];
  /** Number of actions performed so far. It is less than `deeds.length` if the run was rewound. */
  readonly done: number;
  readonly failure: FailureView | undefined;
}

export interface FailureView {
  readonly property: string;
  readonly detail: string;
  readonly atMs: number;
  /** Explanation of the injected mutant, if there was one. */
  readonly bug: string | undefined;
}

export interface NodeView {
  readonly id: NodeId;
  readonly state: 'leader' | 'candidate' | 'follower' | 'paused' | 'down' | 'gone';
  readonly term: number;
  readonly votedFor: NodeId | undefined;
  readonly isMember: boolean;
  readonly disk: 'well' | 'slow' | 'full' | 'lies';
  readonly commitIndex: number;
  /** Index up to which the log is on the disk. */
  readonly storedIndex: number;
  /** Index of the entry before the first one that is shown. */
  readonly baseIndex: number;
  readonly entries: readonly EntryView[];
}

export interface EntryView {
  readonly index: number;
  readonly term: number;
  readonly text: string;
}

export interface MessageView {
  readonly number: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly kind: Message['kind'];
  readonly sentMs: number;
  readonly arrivesMs: number;
  /** Number of log entries in the message. */
  readonly entries: number;
}

export interface EndedView extends MessageView {
  readonly isLost: boolean;
}

/** Maximum number of entries shown per log. The next constants limit the calls and messages shown. */
const ENTRIES_MAX = 12;
const CALLS_MAX = 50;
const MESSAGES_MAX = 400;
const TEXT_LENGTH_MAX = 40;
/** Virtual time for which messages are still shown after they arrived or were lost. */
const ENDED_US = 600_000;

export function viewOf(run: PlayedRun): PlayView {
  const { stage, setup } = run;
  const { world, flights, calls, failure } = stage;
  const { network } = world;
  const members = new Set(world.configurations().flatMap(({ members: all }) => [...all.keys()]));
  return {
    setup,
    nowMs: stage.nowUs / 1_000,
    trace: run.trace,
    nodes: world.nodes.map((node) => nodeView(node, members.has(node.id))),
    cuts: stage.ids.flatMap((from) =>
      stage.ids.filter((to) => network.isCut(from, to)).map((to) => [from, to] as const),
    ),
    messages: flights.all.slice(0, MESSAGES_MAX).map(messageView),
    ended: flights.finished
      .filter(({ arrivesUs }) => arrivesUs > stage.nowUs - ENDED_US)
      .map((flight) => ({ ...messageView(flight), isLost: flight.isLost })),
    calls: calls.all.slice(-CALLS_MAX).map((call) => ({ ...call })),
    deeds: run.actions,
    done: run.done,
    failure: failure && failureView(failure, setup),
  };
}

export function failureView({ property, detail, atMs }: Failure, { bug }: PlaySetup): FailureView {
  return { property, detail, atMs, bug: bug && MUTANTS[bug].what };
}

function messageView({ number, message, sentUs, arrivesUs }: Flight): MessageView {
  return {
    number,
    from: message.from,
    to: message.to,
    kind: message.kind,
    sentMs: sentUs / 1_000,
    arrivesMs: arrivesUs / 1_000,
    entries: 'entries' in message ? message.entries.length : 0,
  };
}

function nodeView(node: SimulatedNode, isMember: boolean): NodeView {
  const { id, disk, replica } = node;
  const raft = replica?.inspect();
  // For a node that is down, shows the entries on its disk.
  const entries = raft?.entries ?? disk.entries;
  const lastEntries = entries.slice(-ENTRIES_MAX);
  return {
    id,
    state: node.isRetired ? 'gone' : glyphOf(node),
    term: raft?.term ?? disk.hardState.term,
    votedFor: raft === undefined ? disk.hardState.vote : raft.vote,
    isMember,
    disk: diskOf(node),
    commitIndex: raft?.commitIndex ?? 0,
    storedIndex: raft?.stableIndex ?? disk.lastIndex,
    baseIndex: (lastEntries[0]?.index ?? 1) - 1,
    entries: lastEntries.map(({ index, term, ...entry }) => ({ index, term, text: describeEntry(entry) })),
  };
}

function diskOf({ lies, diskSpace, isDiskSlow }: SimulatedNode): NodeView['disk'] {
  if (lies) return 'lies';
  if (diskSpace !== 'ample') return 'full';
  return isDiskSlow ? 'slow' : 'well';
}

function describeEntry({ kind, data }: Pick<Entry, 'kind' | 'data'>): string {
  if (kind !== 'command') return kind === 'configuration' ? 'members' : 'new term';
  const description = describeCommand(decodeLogged(msgpackCodec, data));
  return description.length > TEXT_LENGTH_MAX ? `${description.slice(0, TEXT_LENGTH_MAX - 1)}…` : description;
}

function describeCommand({ machine, body }: LoggedCommand): string {
  const { kind = '', key, value } = (body ?? {}) as Readonly<Record<string, unknown>>;
  if (machine === 'clock') return 'time passes';
  const args = [
    machine === 'kv' ? '' : machine,
    String(kind),
    typeof key === 'string' ? displayText(key) : '',
  ];
  if (value instanceof Uint8Array) args.push(new TextDecoder().decode(value));
  return args.filter((word) => word !== '').join(' ');
}
