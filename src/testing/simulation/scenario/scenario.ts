import type { ConfigurationChange, MemberChange } from '../../../core/raft/configuration.ts';
import type { Message } from '../../../core/raft/message.ts';
import type { RaftConfig } from '../../../core/raft/raft-config.ts';
import { Raft } from '../../../core/raft/raft.ts';
import { assert, present } from '../../../lib/base/assert.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { numberOf, refuse } from '../play/action-arguments.ts';
import { Cluster, type Member, RAFT_CONFIG } from './cluster.ts';
import { COMMANDS } from './commands.ts';
import { forgeMessage, parsePosition } from './forge.ts';
import { logLine, membersLine, MESSAGE_TOKENS, messageLine, stateLine } from './lines.ts';

/** Maximum number of ticks to wait for a node to campaign. Some nodes never do, such as a single-node cluster's leader. */
const TICKS_MAX = 1_000;

/**
 * Runs a scenario: `COMMANDS`, one per line, on a small cluster of `Raft` instances without clock, network or disk.
 *
 * After each command the cluster settles: nodes emit their output, writes complete and messages arrive, until nothing
 * is left to do. After the `by-hand` command, each of these steps needs an explicit command.
 */
export class Scenario {
  readonly #core: typeof Raft;
  #cluster: Cluster;
  #isManual = false;
  #isTracing = false;
  readonly #cuts = new Set<string>();
  readonly #onRound: () => void;
  #output: string[] = [];

  /**
   * @param core - the `Raft` class, or a variant with a deliberate bug for mutation testing
   * @param onRound - called before each round of message deliveries while the cluster settles
   */
  constructor(core: typeof Raft = Raft, onRound: () => void = () => undefined) {
    this.#core = core;
    this.#onRound = onRound;
    this.#cluster = new Cluster(1, maxRandom, {}, core);
  }

  get cluster(): Cluster {
    return this.#cluster;
  }

  /** The links that are cut, by direction, such as `1>2`. */
  get cuts(): ReadonlySet<string> {
    return this.#cuts;
  }

  /** Runs the commands of one block, and returns what they print. */
  run(commands: readonly string[]): string {
    this.#output = [];
    for (const command of commands) {
      try {
        this.#execute(command);
      } catch (cause) {
        this.#print(`${command}: ${String(cause)}`);
      }
    }
    return this.#output.length === 0 ? 'ok' : this.#output.join('\n');
  }

  /**
   * Runs one command, and returns what it prints.
   *
   * @throws StoreError BAD_REQUEST if the command cannot be executed
   */
  do(command: string): readonly string[] {
    this.#output = [];
    try {
      this.#execute(command);
    } catch (cause) {
      if (cause instanceof StoreError) throw cause;
      const reason = errorMessage(cause);
      throw new StoreError('BAD_REQUEST', `it cannot be done here, because this does not hold: ${reason}`, {
        cause,
      });
    }
    return this.#output;
  }

  #execute(text: string): void {
    const [verb = '', ...args] = text.trim().split(/\s+/);
    const setUp: Record<string, () => void> = {
      nodes: () => this.#nodes(args),
      disk: () => this.#disk(args),
      'by-hand': () => void (this.#isManual = true),
      automatic: () => void (this.#isManual = false),
      trace: () => void (this.#isTracing = true),
      'no-trace': () => void (this.#isTracing = false),
    };
    const onNodes: Record<string, () => void> = {
      campaign: () => this.#raft(args[0]).campaign(),
      propose: () => this.#propose(args),
      read: () => this.#read(args),
      compact: () => this.#raft(args[0]).compact(Number(args[1])),
      'snapshot-failed': () => this.#raft(args[0]).snapshotFailed(Number(args[1])),
      change: () => this.#change(args),
      'leave-joint': () => this.#printRefusal(args[0], this.#raft(args[0]).leaveJoint()),
      transfer: () => this.#transfer(args),
      forget: () => this.#raft(args[0]).forgetLeader(),
      crash: () => this.#crash(args),
      restart: () => this.#restart(args),
      isolate: () => this.#isolate(this.#member(args[0]).config.id),
      cut: () => this.#cut(args),
      heal: () => this.#cuts.clear(),
      forge: () => this.#forge(forgeMessage(args)),
      waits: () => this.#print(waitsLine(this.#member(args[0]), Number(args[1]), args[2])),
      first: () => this.#print(firstLine(this.#cluster.members, Number(args[0]), args[1])),
      settle: () => this.#settle(),
    };
    const byHand: Record<string, () => void> = {
      tick: () => this.#tick(args),
      pass: () => this.#pass(args),
      turn: () => this.#turn(args[0] ?? 'all'),
      write: () => this.#write(args),
      deliver: () => this.#take(args).forEach((message) => this.#deliver(message)),
      drop: () => void this.#take(args),
      repeat: () => this.#matching(args).forEach((message) => this.#deliver(message)),
    };
    const prints: Record<string, () => void> = {
      state: () => this.#printEach(stateLine),
      role: () => this.#print(stateLine(this.#raft(args[0]).inspect())),
      log: () => this.#printEach(logLine),
      members: () => this.#printEach(membersLine),
      votes: () => this.#printVotes(),
      messages: () => this.#print(...this.#cluster.network.map(messageLine)),
      reads: () => this.#printReads(),
    };
    const command = setUp[verb] ?? onNodes[verb] ?? byHand[verb] ?? prints[verb];
    if (!Object.hasOwn(COMMANDS, verb) || command === undefined)
      return refuse(`there is no command ${JSON.stringify(verb)}: use ${Object.keys(COMMANDS).join(', ')}`);
    command();
    if (!this.#isManual && verb in onNodes) this.#settle();
  }

  #raft(id: string | undefined): Member['raft'] {
    const member = this.#member(id);
    if (!member.isUp) refuse(`node ${id} is down`);
    return member.raft;
  }

  #member(id: string | undefined): Member {
    return this.#cluster.member(countOf(id, 1, this.#cluster.members.length));
  }

  #chosen(id: string | undefined): readonly Member[] {
    return id === 'all' ? this.#cluster.members : [this.#member(id)];
  }

  #nodes([size, ...limits]: readonly string[]): void {
    const given = limits.map((limit) => limit.split('='));
    const known = [...Object.keys(RAFT_CONFIG), 'seed', 'spare'];
    for (const [name = ''] of given)
      if (!known.includes(name)) refuse(`there is no limit ${JSON.stringify(name)}: use ${known.join(', ')}`);
    const config: Partial<RaftConfig> = Object.fromEntries(
      given.map(([name = '', value]) => [name, Number(value)]),
    );
    const seed = limits.find((limit) => limit.startsWith('seed='))?.slice('seed='.length);
    const random = new SeededRandom(Number(seed ?? 1));
    const randoms = seed === undefined ? maxRandom : (): SeededRandom => random.fork();
    const spare = limits.find((limit) => limit.startsWith('spare='))?.slice('spare='.length);
    this.#cluster = new Cluster(countOf(size, 1, NODES_MAX), randoms, config, this.#core);
    for (let n = countOf(spare ?? '0', 0, NODES_MAX); n > 0; n--) this.#cluster.join();
    this.#cuts.clear();
    this.#isManual = false;
    this.#isTracing = false;
  }

  #disk([id, ...settings]: readonly string[]): void {
    const member = this.#member(id);
    const values = new Map(settings.map((setting) => setting.split('=') as [string, string]));
    const { disk } = member;
    const vote = values.get('vote');
    disk.hardState = {
      term: Number(values.get('term')),
      vote: vote === undefined ? undefined : Number(vote),
    };
    disk.base = parsePosition(values.get('base') ?? '0/0');
    const terms = (values.get('log') ?? '').split(',').filter((term) => term !== '');
    disk.entries = terms.map((term, n) => ({
      index: disk.base.index + 1 + n,
      term: Number(term),
      kind: 'command',
      data: new Uint8Array(1),
    }));
    const applied = Number(values.get('applied') ?? disk.base.index);
    const at = disk.entries[applied - disk.base.index - 1];
    disk.applied = { index: applied, term: at?.term ?? disk.base.term };
    member.restart();
  }

  #propose([id, data = '', times = 'x1']: readonly string[]): void {
    const payload = Uint8Array.from(data, (char) => char.charCodeAt(0));
    const count = countOf(times.slice(1), 0);
    const proposed = this.#raft(id).propose(Array.from({ length: count }, () => payload));
    if (proposed.kind === 'refused') this.#print(`n${id} refuses the proposal: ${proposed.code}`);
  }

  #read([id, read, lease]: readonly string[]): void {
    const accepted = this.#raft(id).readIndex(Number(read), { lease: lease === 'lease' });
    if (accepted.kind === 'refused') this.#print(`n${id} refuses the read: ${accepted.code}`);
  }

  #change([id, transition = '', ...changes]: readonly string[]): void {
    const result = this.#raft(id).changeMembers(parseConfigurationChange(transition, changes));
    this.#printRefusal(id, result);
  }

  #transfer([id, to]: readonly string[]): void {
    const raft = this.#raft(id);
    this.#printRefusal(
      id,
      to === undefined ? raft.transferLeadership() : raft.transferLeadership(Number(to)),
    );
  }

  #printRefusal(id: string | undefined, result: { readonly kind: string; readonly code?: string }): void {
    if (result.kind === 'refused') this.#print(`n${id} refuses: ${result.code}`);
  }

  #crash([id, surviving = 'keep=0']: readonly string[]): void {
    const member = this.#member(id);
    for (const write of member.writes.splice(0, Number(surviving.slice('keep='.length))))
      member.disk.apply(write);
    member.crash();
  }

  #restart([id, state]: readonly string[]): void {
    const member = this.#member(id);
    if (state === 'without-state') member.loseState();
    member.restart();
  }

  #isolate(id: NodeId): void {
    for (const { config } of this.#cluster.members) {
      if (config.id !== id) this.#cuts.add(`${id}>${config.id}`).add(`${config.id}>${id}`);
    }
  }

  #cut([one = '', other]: readonly string[]): void {
    if (other === undefined) this.#cuts.add(one);
    else this.#cuts.add(`${one}>${other}`).add(`${other}>${one}`);
  }

  #tick([id, count = '1']: readonly string[]): void {
    const members = this.#chosen(id);
    for (let n = countOf(count, 0); n > 0; n--) {
      for (const { isUp, raft } of members) if (isUp) raft.tick();
      if (!this.#isManual) this.#settle();
    }
  }

  #pass([id, ms]: readonly string[]): void {
    for (const member of this.#chosen(id)) if (member.isUp) member.pass(countOf(ms, 0));
  }

  #turn(id: string): void {
    for (const member of this.#chosen(id)) if (member.isUp) this.#cluster.turn(member);
  }

  #write([id = 'all', count = '1000']: readonly string[]): void {
    for (const member of this.#chosen(id)) member.complete(countOf(count, 0));
  }

  /** Processes the nodes' output, completes writes and delivers messages until nothing is left to do. */
  #settle(): void {
    for (let round = 0; round < 1_000; round++) {
      let isQuiet = this.#cluster.network.length === 0;
      if (!isQuiet) this.#onRound();
      for (const message of this.#cluster.network.splice(0)) this.#deliver(message);
      for (const member of this.#cluster.members) {
        if (!member.isUp || (member.writes.length === 0 && !member.raft.hasReady)) continue;
        isQuiet = false;
        member.complete(member.writes.length);
        this.#cluster.turn(member);
      }
      if (isQuiet) return;
    }
    assert(false, 'the cluster settles');
  }

  #deliver(message: Message): void {
    const isCut = this.#cuts.has(`${message.from}>${message.to}`) || !this.#cluster.member(message.to).isUp;
    if (this.#isTracing) this.#print(`${messageLine(message)}${isCut ? ' (lost)' : ''}`);
    if (!isCut) this.#cluster.deliver(message);
  }

  #forge(message: Message): void {
    const contradiction = this.#raft(String(message.to)).step(message);
    if (contradiction !== undefined) this.#print(`n${message.to} refuses the message: ${contradiction.what}`);
  }

  #matching(args: readonly string[]): readonly Message[] {
    const link = args.find((word) => word.includes('>')) ?? '>';
    const [from = '', to = ''] = link.split('>');
    const others = args.filter((word) => word !== link && word !== 'once');
    const unknown = others.find((word) => !word.includes('=') && !MESSAGE_TOKENS.has(word));
    if (unknown !== undefined)
      refuse(`no message has ${JSON.stringify(unknown)}: use ${Array.from(MESSAGE_TOKENS).join(', ')}`);
    const matching = this.#cluster.network.filter((message) => {
      if (from !== '' && message.from !== Number(from)) return false;
      if (to !== '' && message.to !== Number(to)) return false;
      const words = messageLine(message).split(' ');
      return others.every((word) => words.includes(word));
    });
    return args.includes('once') ? matching.slice(0, 1) : matching;
  }

  #take(args: readonly string[]): readonly Message[] {
    const taken = this.#matching(args);
    this.#cluster.network = this.#cluster.network.filter((message) => !taken.includes(message));
    return taken;
  }

  #printEach(line: typeof stateLine): void {
    for (const member of this.#cluster.members) {
      this.#print(member.isUp ? line(member.raft.inspect()) : `n${member.config.id} down`);
    }
  }

  #printVotes(): void {
    for (const { config, raft } of this.#cluster.members) {
      const { term, vote } = raft.inspect();
      this.#print(`n${config.id} term=${term} vote=${vote ?? '-'}`);
    }
  }

  /** Prints the results of reads since the last call. */
  #printReads(): void {
    for (const member of this.#cluster.members) {
      const { id } = member.config;
      for (const read of member.reads) this.#print(`n${id} read ${read.id} at index ${read.index}`);
      for (const read of member.abortedReads) this.#print(`n${id} read ${read} aborted`);
      member.reads = [];
      member.abortedReads = [];
    }
  }

  #print(...lines: readonly string[]): void {
    this.#output.push(...lines);
  }
}

const COUNT_MAX = 10_000;
const NODES_MAX = 9;

const countOf = (word: string | undefined, min: number, max: number = COUNT_MAX): number =>
  numberOf(word, min, max);

/**
 * A random source that always returns the maximum. Election timeouts are thus as long as possible, so that no node
 * campaigns before the test tells it to.
 */
const maxRandom = (): Random => ({
  integer: (_min, max) => max,
  chance: () => false,
  pick: (items) => present(items[0], 'there is an item to pick'),
});

/** Parses a membership change: `auto`, `joint` or `explicit`, followed by changes such as `add-voter:4` and `remove:1`. */
function parseConfigurationChange(transition: string, changes: readonly string[]): ConfigurationChange {
  assert(transition === 'auto' || transition === 'joint' || transition === 'explicit', 'a transition');
  return { transition, changes: changes.map(parseMemberChange) };
}

function parseMemberChange(text: string): MemberChange {
  const [kind = '', number] = text.split(':');
  const id = Number(number);
  switch (kind) {
    case 'add-learner':
    case 'add-voter':
      return { kind, member: { id, address: `node-${id}:1`, incarnation: `i${id}` } };
    case 'promote':
    case 'demote':
    case 'remove':
      return { kind, id };
    default:
      throw new Error(`a change ${kind}`);
  }
}

/**
 * Describes how many ticks a node waits before it campaigns, over `times` trials. If `heard` is `leader=N`, each
 * trial starts with a heartbeat from node N.
 */
function waitsLine(member: Member, times: number, heard: string | undefined): string {
  const waits = new Map<number, number>();
  for (let n = 0; n < times; n++) {
    receiveHeartbeat(member, heard);
    let ticks = 1;
    while (!campaigns(member)) if (++ticks > TICKS_MAX) refuse(`node ${member.config.id} does not campaign`);
    waits.set(ticks, (waits.get(ticks) ?? 0) + 1);
  }
  const ordered = Array.from(waits).sort(([one], [other]) => one - other);
  const counted = ordered.map(([ticks, count]) => `${ticks} (${count}x)`);
  return `n${member.config.id} campaigns after ${counted.join(' ')}`;
}

/** Describes how often exactly one node was the first to campaign, over `times` trials. */
function firstLine(members: readonly Member[], times: number, heard: string | undefined): string {
  let alone = 0;
  for (let n = 0; n < times; n++) {
    for (const member of members) receiveHeartbeat(member, heard);
    let first = 0;
    for (let ticks = 0; first === 0; ticks++) {
      if (ticks > TICKS_MAX) refuse('no node campaigns');
      first = members.filter((member) => campaigns(member)).length;
    }
    if (first === 1) alone += 1;
  }
  return `one node is first alone in ${alone} of ${times} times`;
}

function receiveHeartbeat({ config, raft }: Member, heard: string | undefined): void {
  if (heard === undefined) return;
  const link = `${heard.slice('leader='.length)}>${config.id}`;
  raft.step(forgeMessage([link, 'heartbeat-request', `term=${raft.term}`]));
  raft.ready();
}

/** Ticks a node once, and returns whether it campaigns. */
function campaigns({ raft }: Member): boolean {
  raft.tick();
  return raft.ready().send.some(({ kind }) => kind === 'pre-vote-request');
}
