import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { WebSocketServer } from 'ws';
import type { WebSocket } from 'ws';
import { CLOCK, type StoreEvent } from '../../src/core/machine/framework/command.ts';
import type { Upgrade } from '../../src/core/machine/framework/internal-command.ts';
import { readRootState } from '../../src/core/machine/framework/root-records.ts';
import { applyAndUndo } from '../../src/core/machine/root/apply-and-undo.ts';
import { refuseWrites, wholeRefusal } from '../../src/core/machine/root/batch/admit-batch.ts';
import type {
  BatchWrite,
  RequestRefusal,
  WriteRefusal,
} from '../../src/core/machine/root/batch/batch-requests.ts';
import {
  isBatchGet,
  isValidGetBatch,
  packEntry,
} from '../../src/core/machine/root/batch/get-batch-requests.ts';
import { bodyForLog } from '../../src/core/machine/root/body-for-log.ts';
import { isBatch } from '../../src/core/machine/root/built-in-requests.ts';
import { createRoot } from '../../src/core/machine/root/root.ts';
import { openSessions } from '../../src/core/machine/root/state-metrics.ts';
import { isDryRun } from '../../src/core/machine/root/versions/machines-requests.ts';
import type { KvEntry } from '../../src/core/machine/store/keys/kv-types.ts';
import { RecordTree } from '../../src/core/records/record-tree.ts';
import { ERROR_FACTS } from '../../src/lib/base/errors.ts';
import type { ErrorCode } from '../../src/lib/base/errors.ts';
import { selectsKey } from '../../src/lib/base/key-selection.ts';
import { SeededRandom } from '../../src/lib/base/seeded-random.ts';
import { FIRST_VERSION, PROTOCOL_VERSION } from '../../src/lib/base/version.ts';
import { builtInMachines } from '../../src/node/built-in-machines.ts';
import { decodeClientFrames } from '../../src/wire/client-codec.ts';
import type {
  CommandFrame,
  MemberAddress,
  NodeStatus,
  QueryFrame,
  RequestId,
  WatchFrame,
  WelcomeFrame,
} from '../../src/wire/client-frames.ts';
import type { ClientFrame, ServerFrame } from '../../src/wire/frames.ts';
import { encodeServerFrames } from '../../src/wire/server-codec.ts';
import {
  ANCESTORS_HEADER,
  CLUSTER_NUMBER_HEADER,
  EARLY_DATA_HEADER,
  ELECTION_HEADER,
  PROTOCOL_HEADER,
} from '../../src/wire/wire-limits.ts';
import { eventsFrom } from '../support/events-from.ts';

/**
 * A fault to inject when a node receives a frame. An error code makes the node respond with that error. Without a
 * fault, it responds normally.
 */
export type Fault =
  /** Applies the frame but does not respond. */
  | 'mute'
  /** Neither applies the frame nor responds. */
  | 'ignore'
  /** Applies the frame, then drops the connection instead of responding. */
  | 'cut-after'
  | 'cut-before'
  | ErrorCode;

interface Watch {
  readonly socket: WebSocket;
  readonly request: RequestId;
  readonly frame: WatchFrame;
  next: number;
}

const MACHINES = builtInMachines();

/**
 * Fake nodes that speak the wire protocol to a client and fail on command. They share one state, as if replication were
 * perfect. The real state machines and sessions run on that state, so a client bug, such as a retry applied twice, is
 * visible in it.
 */
export class ScriptedCluster {
  readonly #root = createRoot(MACHINES);
  readonly #tree = new RecordTree();
  readonly #random = new SeededRandom(1);
  readonly nodes: readonly ScriptedNode[];
  #leader: number | undefined = 1;
  clusterId = 'test';
  /** The nodes announce a number and ancestors only if a test sets them. */
  clusterNumber: number | undefined;
  ancestors: readonly number[] | undefined;
  /** Whether the nodes handle the frames in an upgrade request. */
  takesEarlyData = false;
  /** Latest protocol version that the nodes advertise. */
  protocol: number | undefined = PROTOCOL_VERSION;
  /** The election timeout that the nodes announce. */
  electionMs: number | undefined;
  /** Counts reported in each node's status. */
  counts: Readonly<Record<string, number>> = {};
  /** Addresses that the nodes advertise to clients, if different from their real addresses. */
  advertised: readonly string[] | undefined;
  /** The voters that the nodes name, which lets clients open standby connections. */
  voters: readonly number[] | undefined;
  /** Every frame that a client sent, with the node that received it. */
  readonly seen: { readonly node: number; readonly frame: ClientFrame }[] = [];
  fault: (frame: ClientFrame, node: number) => Fault | undefined = () => undefined;
  /** Refuses a write of keys before it enters the log, whether it is sent alone or in a batch. */
  refuseWrite: (write: BatchWrite) => WriteRefusal | undefined = () => undefined;
  /** Denies a get. A batch omits that get, as a node's does. */
  deniesGet: (key: string) => boolean = () => false;
  /** Number of a batch's gets that fit into its reply. */
  getsPerReply: number = Infinity;
  /** Log time in ms. */
  timeMs = 0;
  /** The leader's wall clock in ms since 1970. */
  wallMs: () => number = () => 0;
  #index = 0;

  private constructor(servers: readonly WebSocketServer[]) {
    this.nodes = servers.map((server, at) => new ScriptedNode(this, at + 1, server));
    const body: Upgrade = { raiseTo: PROTOCOL_VERSION };
    const raise = { machine: CLOCK, session: undefined, body, timeMs: 0, wallMs: 0 };
    this.#root.apply(this.#tree, raise, { index: ++this.#index, term: 1 });
  }

  /** @param port - port for a single-node cluster; 0 picks a free port */
  static async start(size = 3, port = 0): Promise<ScriptedCluster> {
    const servers = Array.from(
      { length: size },
      () => new WebSocketServer({ host: '127.0.0.1', port, path: '/client' }),
    );
    await Promise.all(servers.map((server) => once(server, 'listening')));
    return new ScriptedCluster(servers);
  }

  get leader(): number | undefined {
    return this.#leader;
  }

  /** The followers notify their clients. Those of the former leader find out by a refusal, or by `announce`. */
  set leader(id: number | undefined) {
    this.#leader = id;
    for (const node of this.nodes) node.notifyAsFollower();
  }

  get endpoints(): readonly string[] {
    return this.nodes.map((node) => node.address);
  }

  get revision(): number {
    return readRootState(this.#tree).revision;
  }

  node(id: number): ScriptedNode {
    return this.nodes[id - 1]!;
  }

  /** Returns the number of puts of the key that took effect. */
  version(key: string): number {
    return this.#entry(key)?.version ?? 0;
  }

  #entry(key: string): KvEntry | undefined {
    const outcome = this.#root.query(this.#tree, 'kv', { kind: 'get', key });
    return (outcome as { readonly result: { readonly entry?: KvEntry } }).result.entry;
  }

  get sessions(): number {
    return openSessions(this.#tree);
  }

  command(frame: CommandFrame): ServerFrame {
    const { request, machine, session } = frame;
    const parsed = this.#root.parseCommand(machine, frame.body);
    if (parsed.kind !== 'parsed') return refusal(frame, 'BAD_REQUEST', this.leader, parsed.message);
    const admitted = machine === 'kv' ? this.#admit(parsed.value, frame) : parsed;
    if (!('value' in admitted)) {
      const { code, message, writes } = admitted;
      return { ...refusal(frame, code, this.leader, message), ...(writes && { writes }) };
    }
    const body = bodyForLog({ machine, body: admitted.value }, this.#random);
    this.#index++;
    const position = { index: this.#index, term: 1 };
    const logged = { machine, session, body, timeMs: this.timeMs, wallMs: this.wallMs() };
    const outcome = this.#root.apply(this.#tree, logged, position);
    this.deliver();
    if (outcome.kind === 'refused') return refusal(frame, outcome.code, this.leader, outcome.message);
    return {
      kind: 'result',
      request,
      result: outcome.result,
      revision: outcome.revision,
      index: outcome.index,
    };
  }

  /** Like a leader, replaces each refused write of a batch by its refusal, also one that has no time left. */
  #admit(body: unknown, { writesLeftMs }: CommandFrame): { readonly value: unknown } | RequestRefusal {
    if (!isBatch('kv', body)) return this.refuseWrite(body as BatchWrite) ?? { value: body };
    const late = { kind: 'refused', code: 'TOO_BUSY', message: 'no time is left' } as const;
    const value = refuseWrites(body, (write, at) =>
      writesLeftMs?.[at] === 0 ? late : this.refuseWrite(write),
    );
    return wholeRefusal(value) ?? { value };
  }

  query(frame: QueryFrame): ServerFrame {
    const { request, machine, body } = frame;
    if (isValidGetBatch(machine, body)) {
      const keys = body.keys.slice(0, this.getsPerReply);
      const result = keys.map((key) => (this.deniesGet(key) ? null : packEntry(this.#entry(key))));
      return { kind: 'result', request, result, revision: this.revision, index: this.#index };
    }
    if (isBatchGet(machine, body) && this.deniesGet(body.key)) return refusal(frame, 'DENIED', this.leader);
    const parsed = this.#root.parseQuery(machine, frame.body);
    if (parsed.kind !== 'parsed') return refusal(frame, 'BAD_REQUEST', this.leader, parsed.message);
    if (isDryRun(machine, parsed.value)) {
      const commands = parsed.value.commands.map((command) => ({ ...command, session: undefined }));
      const context = {
        builtIn: this.#root.builtIn,
        random: new SeededRandom(1),
        term: 1,
        wallMs: Date.now(),
      };
      const result = { outcomes: applyAndUndo(commands, this.#tree, context) };
      return { kind: 'result', request, result, revision: this.revision, index: this.#index };
    }
    const outcome = this.#root.query(this.#tree, machine, parsed.value);
    if (outcome.kind === 'refused') return refusal(frame, outcome.code, this.leader, outcome.message);
    return {
      kind: 'result',
      request,
      result: outcome.result,
      revision: outcome.revision,
      index: this.#index,
    };
  }

  /** Sends every watch the events that it has not received yet. */
  deliver(): void {
    for (const node of this.nodes) node.deliver();
  }

  eventsFrom(revision: number): readonly StoreEvent[] {
    return revision > this.revision ? [] : eventsFrom(this.#tree, revision, 2 ** 30);
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
  }
}

/** Creates the error frame for a request, with the outcome that its code implies. */
function refusal(
  { request, kind }: { readonly request: RequestId; readonly kind: string },
  code: ErrorCode,
  leader: number | undefined,
  message = 'as the test wants it',
): ServerFrame {
  const outcome = kind === 'query' ? 'not-applied' : ERROR_FACTS[code].outcome;
  return { kind: 'error', request, code, outcome, message, leader };
}

/** One node of the cluster: a WebSocket server with faults that a test can enable. */
export class ScriptedNode {
  readonly #cluster: ScriptedCluster;
  readonly id: number;
  readonly address: string;
  #server: WebSocketServer;
  readonly #watches = new Set<Watch>();
  /** Connections on which the node has never claimed to lead. */
  readonly #asFollower = new Set<WebSocket>();
  /** Leader that the node reports; `truth` means the actual leader. */
  believes: number | undefined | 'truth' = 'truth';
  /** Whether the node sends every batch of events twice. */
  duplicatesEvents = false;
  /** Whether the next frame of events is dropped. */
  dropsNextEvents = false;
  /** Whether the node accepts connections but sends nothing. */
  silent = false;
  /** Set if the node reports that it is slow. */
  isSlow: true | undefined;
  onConnection: () => void = () => undefined;
  onHello: (welcome: () => void) => void = (welcome) => welcome();

  constructor(cluster: ScriptedCluster, id: number, server: WebSocketServer) {
    this.#cluster = cluster;
    this.id = id;
    this.#server = server;
    this.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    this.#listen();
  }

  get connections(): number {
    return this.#server.clients.size;
  }

  get watches(): number {
    return this.#watches.size;
  }

  get leader(): number | undefined {
    return this.believes === 'truth' ? this.#cluster.leader : this.believes;
  }

  /** Drops all connections, as a crash does. The node still accepts new connections. */
  cut(): void {
    for (const socket of this.#server.clients) socket.terminate();
  }

  /** Crashes the node. It accepts no more connections. */
  async stop(): Promise<void> {
    this.cut();
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
  }

  /** Closes each connection with a reason, and accepts no more. */
  async stopWithGoodbye(code: ErrorCode): Promise<void> {
    for (const socket of this.#server.clients) {
      this.send(socket, { kind: 'goodbye', code, message: 'as the test wants it' });
      socket.close();
    }
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async restart(): Promise<void> {
    const port = Number(this.address.split(':')[1]);
    this.#server = new WebSocketServer({ host: '127.0.0.1', port, path: '/client' });
    await once(this.#server, 'listening');
    this.#listen();
  }

  send(socket: WebSocket, ...frames: readonly ServerFrame[]): void {
    if (!this.silent) socket.send(encodeServerFrames(frames));
  }

  /** Sends every client the leader and the members, as a node does when they change. */
  announce(members: readonly MemberAddress[] = this.#cluster.nodes): void {
    const named = members.map(({ id, address }) => ({ id, address }));
    for (const socket of this.#server.clients) {
      this.send(socket, { kind: 'cluster', members: named, leader: this.leader, isSlow: this.isSlow });
    }
  }

  notifyAsFollower(): void {
    const { members, leader, voters } = this.#welcome();
    const standby = voters && { isSlow: false, voters };
    for (const socket of this.#asFollower)
      this.send(socket, { kind: 'cluster', members, leader, ...standby });
    if (leader === this.id) this.#asFollower.clear();
  }

  /** Tells every client how many requests it may have in flight, and how many writes or gets in a batch. */
  reportLoad(inFlightMax: number, batchMax?: number, largeBatchMax?: number, getsMax?: number): void {
    for (const socket of this.#server.clients)
      this.send(socket, { kind: 'load', inFlightMax, batchMax, largeBatchMax, getsMax });
  }

  /** Ends every watch, as a node does when it loses the quorum. */
  endWatches(code: ErrorCode): void {
    for (const { socket, request } of this.#watches) {
      this.send(socket, { kind: 'watch-ended', request, code, message: 'as the test wants it' });
    }
    this.#watches.clear();
  }

  deliver(): void {
    for (const watches of this.#watchGroups()) {
      const [{ socket, frame, next }] = watches;
      const events = this.#cluster.eventsFrom(next);
      if (events.length === 0) continue;
      const { revision } = this.#cluster;
      const selected = events.filter(
        ({ machine, kind, key }) =>
          machine === frame.machine && selectsKey(frame, key) && (frame.only ?? kind) === kind,
      );
      for (const watch of watches) watch.next = revision + 1;
      const requests = watches.map(({ request }) => request);
      const after = next - 1;
      const eventsFrame: ServerFrame = { kind: 'watch-events', requests, after, revision, events: selected };
      if (this.dropsNextEvents) {
        this.dropsNextEvents = false;
        continue;
      }
      this.send(socket, ...(this.duplicatesEvents ? [eventsFrame, eventsFrame] : [eventsFrame]));
    }
  }

  /** Groups the watches that receive the same events and therefore share one frame. */
  #watchGroups(): readonly (readonly [Watch, ...Watch[]])[] {
    const groups = new Map<string, [Watch, ...Watch[]]>();
    const sockets = [...this.#server.clients];
    for (const watch of this.#watches) {
      const { request: _, ...selection } = watch.frame;
      const groupKey = JSON.stringify([sockets.indexOf(watch.socket), selection, watch.next]);
      const group = groups.get(groupKey);
      if (group === undefined) groups.set(groupKey, [watch]);
      else group.push(watch);
    }
    return [...groups.values()];
  }

  #listen(): void {
    this.#server.on('headers', (headers) => {
      const { protocol, clusterNumber, ancestors, electionMs } = this.#cluster;
      if (electionMs !== undefined) headers.push(`${ELECTION_HEADER}: ${electionMs}`);
      if (clusterNumber !== undefined) headers.push(`${CLUSTER_NUMBER_HEADER}: ${clusterNumber}`);
      if (ancestors !== undefined) headers.push(`${ANCESTORS_HEADER}: ${ancestors.join()}`);
      if (this.#cluster.takesEarlyData) headers.push(`${EARLY_DATA_HEADER}: accepted`);
      if (protocol !== undefined) headers.push(`${PROTOCOL_HEADER}: ${protocol}`);
    });
    this.#server.on('connection', (socket, { headers }) => {
      this.onConnection();
      socket.on('message', (data: Buffer) => {
        for (const frame of decodeClientFrames(data)) this.#onFrame(socket, frame);
      });
      if (this.#cluster.takesEarlyData)
        socket.emit('message', Buffer.from(String(headers[EARLY_DATA_HEADER]), 'base64'));
      socket.on('close', () => {
        this.#asFollower.delete(socket);
        for (const watch of this.#watches) if (watch.socket === socket) this.#watches.delete(watch);
      });
    });
  }

  #onFrame(socket: WebSocket, frame: ClientFrame): void {
    const cluster = this.#cluster;
    cluster.seen.push({ node: this.id, frame });
    const fault = cluster.fault(frame, this.id);
    if (fault === 'ignore') return;
    if (fault === 'cut-before') return socket.terminate();
    switch (frame.kind) {
      case 'hello':
        if (this.leader !== this.id) this.#asFollower.add(socket);
        return this.onHello(() => this.send(socket, this.#welcome()));
      case 'ping':
        return this.send(socket, { kind: 'pong' });
      case 'status-request':
        return this.send(socket, { kind: 'status', request: frame.request, status: this.#status() });
      case 'watch':
        return this.#watch(socket, frame, fault);
      case 'unwatch':
        for (const watch of this.#watches) {
          if (watch.socket === socket && watch.request === frame.request) this.#watches.delete(watch);
        }
        return;
      case 'caller':
        return;
      case 'member-list':
        return this.send(socket, this.#members(frame.request));
      case 'command':
      case 'query':
        return this.#serve(socket, frame, fault);
      default:
        if (fault !== undefined && fault in ERROR_FACTS)
          return this.send(socket, refusal(frame, fault as ErrorCode, this.leader));
        throw new Error(`no test has asked for a ${frame.kind}`);
    }
  }

  #serve(socket: WebSocket, frame: CommandFrame | QueryFrame, fault: Fault | undefined): void {
    const { leader } = this.#cluster;
    if (fault !== undefined && fault in ERROR_FACTS) {
      return this.send(socket, refusal(frame, fault as ErrorCode, this.leader));
    }
    const stale = frame.kind === 'query' && frame.consistency === 'stale';
    if (leader !== this.id && !stale) {
      const code = this.leader === undefined ? 'NO_LEADER' : 'NOT_LEADER';
      return this.send(socket, refusal(frame, code, this.leader));
    }
    const response = frame.kind === 'command' ? this.#cluster.command(frame) : this.#cluster.query(frame);
    if (fault === 'mute') return;
    if (fault === 'cut-after') return socket.terminate();
    this.send(socket, response);
  }

  #watch(socket: WebSocket, frame: WatchFrame, fault: Fault | undefined): void {
    const { request } = frame;
    if (fault !== undefined && fault in ERROR_FACTS) {
      const code = fault as ErrorCode;
      return this.send(socket, { kind: 'watch-ended', request, code, message: 'as the test wants it' });
    }
    const next = frame.fromRevision ?? this.#cluster.revision + 1;
    this.#watches.add({ socket, request, frame, next });
    this.send(socket, { kind: 'watch-started', request, fromRevision: next });
    this.deliver();
  }

  #welcome(): WelcomeFrame {
    const { nodes, advertised, voters } = this.#cluster;
    const members = nodes.map(({ id, address }, at) => ({ id, address: advertised?.[at] ?? address }));
    return {
      kind: 'welcome',
      clusterId: this.#cluster.clusterId,
      nodeId: this.id,
      members,
      leader: this.leader,
      isSlow: this.isSlow,
      ...(voters && { isSlow: this.isSlow === true, voters }),
    };
  }

  #members(request: number): ServerFrame {
    const members = this.#cluster.nodes.map(({ id, address }) => {
      return { id, address, incarnation: 'i', role: 'voter', progress: undefined } as const;
    });
    return {
      kind: 'members',
      request,
      nodeId: this.id,
      term: 1,
      leader: this.leader,
      settled: true,
      members,
    };
  }

  #status(): NodeStatus {
    const { revision, sessions } = this.#cluster;
    return {
      nodeId: this.id,
      clusterId: this.#cluster.clusterId,
      version: '0.0.0',
      pid: 1,
      role: this.leader === this.id ? 'leader' : 'follower',
      term: 1,
      leader: this.leader,
      commitIndex: 1,
      appliedIndex: 1,
      firstIndex: 1,
      lastIndex: 1,
      revision,
      compactedRevision: 0,
      sessions,
      counts: this.#cluster.counts,
      watches: this.watches,
      connections: this.connections,
      stateBytes: 0,
      uptimeMs: 1,
      protocol: this.#cluster.protocol ?? FIRST_VERSION,
      clusterVersion: this.#cluster.protocol ?? FIRST_VERSION,
      alarms: [],
    };
  }
}
