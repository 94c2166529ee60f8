import type { AnyMachine } from '../../../core/machine/framework/machine.ts';
import type { KvQueryResult } from '../../../core/machine/store/keys/kv-types.ts';
import type { ConfigurationChange } from '../../../core/raft/configuration.ts';
import type { CallerId, Input } from '../../../core/replica/shared/input.ts';
import { parseJsonOr } from '../../../lib/base/parse-json.ts';
import { linksWhere, type NodeLink } from '../faults/links.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import { FAULT_KINDS, type FaultKind } from '../swarm.ts';
import { toText } from '../violation.ts';
import { keyOf, leaderOf, parseLinks, nodeOf, numberOf, refuse } from './action-arguments.ts';
import { guard, lock, unlock } from './lock-actions.ts';
import type { Stage } from './stage.ts';

/** A user's action on a simulated cluster. Actions are recorded as text, in the same form on the page and in files. */
interface PlayActionKind {
  /** Usage text for the action's arguments. */
  readonly words: string;
  readonly does: string;
  readonly act: (stage: Stage, args: readonly string[]) => void;
}

type ActionHandler = (stage: Stage, args: readonly string[]) => void;

/** Sends a command to any state machine, including a custom one. */
const command: ActionHandler = (stage, [node, name, ...json]) => {
  const { id } = nodeOf(stage, node);
  const machine = machineOf(stage, name);
  const body = parsedBy((value) => machine.parseCommand(value), json.join(' '));
  const call = { kind: 'command', machine: machine.name, body } as const;
  stage.calls.make(id, `${name} ${json.join(' ')}`, [call], ({ result }) => toText(result) ?? 'done');
};

const query: ActionHandler = (stage, [node, name, ...json]) => {
  const { id } = nodeOf(stage, node);
  const machine = machineOf(stage, name);
  const body = parsedBy((value) => machine.parseQuery(value), json.join(' '));
  const call = { kind: 'query', machine: machine.name, body, consistency: 'linearizable' } as const;
  stage.calls.make(id, `${name} ${json.join(' ')}`, [call], ({ result }) => toText(result) ?? 'nothing');
};

const NODES_MAX = 9;
type Request = (caller: CallerId) => Input;

/** Adds a node as a learner, and promotes it to a voter once it has caught up. */
const add: ActionHandler = (stage) => {
  const { world } = stage;
  const id = leaderOf(stage).replica?.configuration.nextId ?? 0;
  if (id > NODES_MAX) refuse(`a run has at most ${NODES_MAX} nodes, including removed ones`);
  world.addNode(id);
  const member = { id, address: `node-${id}`, incarnation: `incarnation-${id}` };
  administer(stage, `add node ${id}`, [
    change([{ kind: 'add-learner', member }]),
    change([{ kind: 'promote', id }]),
  ]);
};

const remove: ActionHandler = (stage, [word]) => {
  const { id } = nodeOf(stage, word);
  administer(stage, `remove node ${id}`, [change([{ kind: 'remove', id }])]);
};

const lead: ActionHandler = (stage, [word]) => {
  const to = nodeOf(stage, word).id;
  administer(stage, `transfer leadership to node ${to}`, [(caller) => ({ kind: 'transfer', caller, to })]);
};

/** Destroys a node's disk permanently, unless that could lose acknowledged writes. */
const wipe: ActionHandler = (stage, [word]) => {
  const { world } = stage;
  const { id } = nodeOf(stage, word);
  if (world.nodes.some(({ isRetired: gone, up }) => !gone && !up)) refuse('start all nodes first');
  const lost = new Set(world.nodes.filter(({ isRetired: gone }) => gone).map((node) => node.id)).add(id);
  for (const { voters } of world.configurations())
    if (2 * voters.filter((voter) => lost.has(voter)).length >= voters.length)
      refuse('a majority must keep its disks: remove lost nodes and add others first');
  world.perform({ kind: 'wipe', target: id });
};

export const PLAY_ACTIONS: Readonly<Record<string, PlayActionKind>> = {
  kill: {
    words: 'NODE',
    does: 'kills a process. Writes that are not on its disk yet may be lost',
    act: (stage, [node]) => kill(stage, nodeOf(stage, node)),
  },
  start: {
    words: 'NODE',
    does: 'starts a process again',
    act: (stage, [word]) => {
      const node = nodeOf(stage, word);
      if (!node.up) node.start();
    },
  },
  wipe: { words: 'NODE', does: 'wipes the disk of a node permanently', act: wipe },
  power: {
    words: '',
    does: 'cuts the power of all nodes for two seconds',
    act: ({ world }) => world.perform({ kind: 'power-cut', downMs: 2_000 }),
  },
  pause: {
    words: 'NODE',
    does: 'stops a process, as SIGSTOP does',
    act: (stage, [word]) => {
      const node = nodeOf(stage, word);
      if (node.up) node.pause();
    },
  },
  resume: {
    words: 'NODE',
    does: 'resumes a paused process',
    act: (stage, [node]) => nodeOf(stage, node).resume({ bunched: false }),
  },
  cut: {
    words: 'A B, or A>B, or NODE, or 1,2/3,4,5',
    does: 'cuts the link between two nodes, one direction of it, all links of one node, or those between sides',
    act: (stage, args) => {
      for (const [from, to] of parseLinks(stage, args))
        if (!stage.world.network.isCut(from, to)) stage.world.network.cut(from, to);
    },
  },
  join: {
    words: 'A B, or A>B, or NODE, or 1,2/3,4,5',
    does: 'restores cut links',
    act: (stage, args) => joinLinks(stage, parseLinks(stage, args)),
  },
  heal: {
    words: '',
    does: 'restores all links',
    act: (stage) =>
      joinLinks(
        stage,
        linksWhere(stage.ids, () => true),
      ),
  },
  disk: {
    words: 'NODE well|slow|full|lies',
    does: 'makes a disk slow or full, or lets it report writes before they are stored',
    act: (stage, [node, state]) => setDisk(nodeOf(stage, node), state),
  },
  loss: {
    words: 'PERCENT',
    does: 'drops this percentage of all messages',
    act: ({ world }, [percent]) => world.network.change({ dropChance: numberOf(percent, 0, 100) / 100 }),
  },
  lose: {
    words: 'MESSAGE',
    does: 'drops one message in flight',
    act: ({ flights }, [number]) => flights.lose(numberOf(number, 1)),
  },
  hold: {
    words: 'MESSAGE MS',
    does: 'delays one message',
    act: ({ flights }, [number, ms]) => flights.hold(numberOf(number, 1), numberOf(ms, 1, 60_000) * 1_000),
  },
  put: {
    words: 'NODE KEY VALUE',
    does: 'writes a key with the client at a node',
    act: (stage, [node, key, ...value]) => {
      const text = value.join(' ');
      const body = { kind: 'put', key: keyOf(key), value: new TextEncoder().encode(text) };
      stage.calls.make(
        nodeOf(stage, node).id,
        `put ${key} ${text}`,
        [{ kind: 'command', machine: 'kv', body }],
        ({ revision }) => `stored, revision ${revision}`,
      );
    },
  },
  get: {
    words: 'NODE KEY',
    does: 'reads a key with the client at a node',
    act: (stage, [node, key]) => {
      const body = { kind: 'get', key: keyOf(key) };
      const call = { kind: 'query', machine: 'kv', body, consistency: 'linearizable' } as const;
      stage.calls.make(nodeOf(stage, node).id, `get ${key}`, [call], ({ result }) => {
        const { entry } = result as KvQueryResult & { readonly kind: 'get' };
        return entry === undefined ? 'there is no such key' : new TextDecoder().decode(entry.value);
      });
    },
  },
  watch: {
    words: 'NODE KEY',
    does: 'shows each change of a key, as this node reports it',
    act: (stage, [node, key]) => stage.calls.watch(nodeOf(stage, node).id, keyOf(key)),
  },
  lock: {
    words: 'NODE NAME',
    does: 'requests a lock, and waits for it. The lock expires after 30 seconds',
    act: lock,
  },
  unlock: { words: 'NODE NAME', does: 'releases the lock, or stops waiting for it', act: unlock },
  guard: {
    words: 'NODE NAME KEY VALUE',
    does: 'writes a key only if the client still holds the lock (fencing token)',
    act: guard,
  },
  command: {
    words: 'NODE MACHINE JSON',
    does: 'sends a command to any state machine, including a custom one',
    act: command,
  },
  query: { words: 'NODE MACHINE JSON', does: 'sends a query to any state machine', act: query },
  add: { words: '', does: 'adds a node as a learner, and promotes it once it has caught up', act: add },
  remove: { words: 'NODE', does: 'removes a member', act: remove },
  lead: { words: 'NODE', does: 'transfers leadership to this node', act: lead },
  trade: {
    words: 'CALLS',
    does: 'makes clients send this many random requests a second',
    act: (stage, [calls]) => stage.setLoad(numberOf(calls, 0, 100)),
  },
  faults: {
    words: 'KINDS, or none',
    does: `injects random faults: ${FAULT_KINDS.join(', ')}`,
    act: (stage, [kinds]) => stage.setFaults(faultsOf(kinds)),
  },
};

/**
 * Parses and performs an action. Returns its text with `leader` replaced by the current leader's id, so that the text
 * has the same meaning on replay.
 *
 * @throws StoreError BAD_REQUEST if the text is invalid, in which case nothing is performed
 */
export function perform(stage: Stage, text: string): string {
  const [verb = '', ...given] = text.trim().split(/\s+/);
  const kind = Object.hasOwn(PLAY_ACTIONS, verb) ? PLAY_ACTIONS[verb] : undefined;
  if (kind === undefined)
    return refuse(`there is no command ${JSON.stringify(verb)}: use ${Object.keys(PLAY_ACTIONS).join(', ')}`);
  // Only the actions with free text or several forms take any number of words.
  if (!/VALUE|JSON|,/.test(kind.words) && given.length > (kind.words.match(/\S+/g)?.length ?? 0))
    refuse(`too many words: write ${`${verb} ${kind.words}`.trim()}, without spaces in a key or name`);
  const args = withLeader(stage, kind, given);
  stage.attempt(() => kind.act(stage, args));
  // Runs the events that are already due, so that they precede the next action both now and on replay.
  stage.runTo(stage.nowUs);
  return [verb, ...args].join(' ');
}

/** Replaces the word `leader` with the leader's id in each argument that expects a node id. */
function withLeader(stage: Stage, { words }: PlayActionKind, args: readonly string[]): readonly string[] {
  const nodeIdCount = words.startsWith('A ') ? args.length : words.startsWith('NODE') ? 1 : 0;
  const idOf = (): string => String(leaderOf(stage).id);
  return args.map((word, at) => (at < nodeIdCount ? word.replace(/\bleader\b/g, idOf) : word));
}

function kill({ world }: Stage, { id, up }: SimulatedNode): void {
  if (up) world.perform({ kind: 'crash', target: id, downMs: Infinity });
}

/** Restores links, regardless of what cut them and how many times. */
function joinLinks({ world }: Stage, links: readonly NodeLink[]): void {
  for (const [from, to] of links) while (world.network.isCut(from, to)) world.network.join(from, to);
}

function setDisk(node: SimulatedNode, state: string | undefined): void {
  if (!['well', 'slow', 'full', 'lies'].includes(state ?? '')) refuse('a disk is well, slow, full, or lies');
  node.slowDisk(state === 'slow' ? 50 : 1);
  node.setCapacity(state === 'full' ? 'full' : 'ample');
  node.lies = state === 'lies';
}

function faultsOf(list: string | undefined): readonly FaultKind[] {
  if (list === undefined || list === 'none') return [];
  return list.split(',').map((word) => {
    const kind = FAULT_KINDS.find((known) => known === word);
    return kind ?? refuse(`there is no fault ${JSON.stringify(word)}: use ${FAULT_KINDS.join(', ')}`);
  });
}

function machineOf({ subject }: Stage, name: string | undefined): AnyMachine {
  const names = subject.machines.map((machine) => machine.name);
  const found = subject.machines.find((machine) => machine.name === name);
  return found ?? refuse(`there is no state machine ${JSON.stringify(name ?? '')}: use ${names.join(', ')}`);
}

function parsedBy(parse: AnyMachine['parseCommand'], json: string): unknown {
  const value = parseJsonOr<unknown>(json, undefined);
  if (value === undefined) return refuse(`${JSON.stringify(json)} is not valid JSON`);
  const parsed = parse(value);
  return parsed.kind === 'parsed' ? parsed.value : refuse(parsed.message);
}

function change(changes: ConfigurationChange['changes']): Request {
  return (caller) => ({ kind: 'change-members', caller, change: { changes, transition: 'auto' } });
}

function administer(stage: Stage, text: string, requests: readonly Request[]): void {
  stage.calls.administer(leaderOf(stage).id, text, requests);
}
