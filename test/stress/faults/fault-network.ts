import { createConnection, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import type { Random } from '../../../src/lib/base/random.ts';
import { FaultyPipe } from './faulty-pipe.ts';
import { noCounts, NO_FAULT, worstOf } from './link-fault.ts';
import type { LinkFault, LinkFaultCounts } from './link-fault.ts';
import { resetSocket } from './reset-socket.ts';

/** The side that opened a connection: a node, or a client. */
export type Origin = NodeId | 'client';

/** A directed link, from the side that opens the connection to a node. */
export type Link = readonly [from: Origin, to: NodeId];

/** The address that a node advertises, and the address on which it listens. */
export interface ProxiedNode {
  readonly id: NodeId;
  /** `host:port` of the proxy. */
  readonly address: string;
  /** `host:port` of the node. */
  readonly listen: string;
}

interface Connection {
  readonly link: Link;
  readonly near: Socket;
  readonly far: Socket;
  readonly pipes: readonly FaultyPipe[];
}

const FIRST_LINE_BYTES_MAX = 8 * 1024;
/** First byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;

/**
 * A fault-injection proxy network between real nodes. Other nodes and clients know each node only by the address of its
 * proxy. The first bytes of a connection identify the node that opened it (see `originOf`), so each directed link can
 * have its own faults. Nodes send only on connections that they opened, so the link from 1 to 2 is the connection that
 * node 1 opened, in both directions.
 */
export class FaultNetwork {
  readonly #random: Random;
  readonly #servers = new Map<NodeId, Server>();
  readonly #connections = new Set<Connection>();
  /** The open sockets of all connections. One may still deliver held bytes after the other has closed. */
  readonly #sockets = new Set<Socket>();
  readonly #unknown = new Set<Socket>();
  /** Current faults, each with the links that it affects. */
  readonly #faults = new Map<symbol, { readonly links: ReadonlySet<string>; readonly fault: LinkFault }>();
  readonly #effective = new Map<string, LinkFault>();
  readonly #total: LinkFaultCounts;

  /** @param counts - where to count the faults that take effect */
  constructor(random: Random, counts: LinkFaultCounts = noCounts()) {
    this.#random = random;
    this.#total = counts;
  }

  /** Number of times that each kind of fault has taken effect, over all links. */
  get counts(): Readonly<LinkFaultCounts> {
    return this.#total;
  }

  /** Opens the proxy of a node. The node need not be running yet. */
  async add({ id, address, listen }: ProxiedNode): Promise<void> {
    const server = createServer((socket) => this.#onConnection(id, listen, socket));
    this.#servers.set(id, server);
    const { host, port } = split(address);
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ host, port }, resolve);
    });
  }

  /** Closes the proxy of a node that was removed permanently or is moving. Its port is released immediately. */
  remove(id: NodeId): void {
    this.#servers.get(id)?.close();
    this.#servers.delete(id);
    for (const connection of this.#connections) if (connection.link[1] === id) cutNow(connection);
  }

  /** Adds a fault to links, on top of their existing faults. Returns a function that removes it. */
  inject(links: readonly Link[], fault: LinkFault): () => void {
    const id = Symbol('fault');
    this.#faults.set(id, { links: new Set(links.map(nameOf)), fault });
    this.#refresh(links);
    return () => {
      this.#faults.delete(id);
      this.#refresh(links);
    };
  }

  /** Resets every open connection of these links once. Returns the number of connections. */
  reset(links: readonly Link[]): number {
    const names = new Set(links.map(nameOf));
    const hit = [...this.#connections].filter(({ link }) => names.has(nameOf(link)));
    for (const connection of hit) cutNow(connection);
    this.#total.resets += hit.length;
    return hit.length;
  }

  async close(): Promise<void> {
    for (const socket of this.#unknown) socket.destroy();
    // A pipe clears its timer only when its socket has closed.
    await Promise.all(
      [...this.#sockets].map((socket) => new Promise((done) => socket.destroy().once('close', done))),
    );
    await Promise.all([...this.#servers.values()].map((server) => new Promise((done) => server.close(done))));
  }

  #refresh(links: readonly Link[]): void {
    for (const link of links) {
      const name = nameOf(link);
      const faults = [...this.#faults.values()].filter((each) => each.links.has(name));
      if (faults.length === 0) this.#effective.delete(name);
      else this.#effective.set(name, worstOf(faults.map(({ fault }) => fault)));
    }
    const names = new Set(links.map(nameOf));
    for (const connection of this.#connections) {
      if (!names.has(nameOf(connection.link))) continue;
      if (this.#faultOf(connection.link).cut === true) this.#cut(connection);
      else for (const pipe of connection.pipes) pipe.pump();
    }
  }

  #faultOf(link: Link): LinkFault {
    return this.#effective.get(nameOf(link)) ?? NO_FAULT;
  }

  #cut(connection: Connection): void {
    this.#total.cuts++;
    cutNow(connection);
  }

  /** Waits for the first line of a connection, which shows whether a node opened it. */
  #onConnection(to: NodeId, listen: string, near: Socket): void {
    let head = Buffer.alloc(0);
    near.on('error', () => near.destroy());
    near.on('close', () => this.#unknown.delete(near));
    this.#unknown.add(near);
    const onData = (chunk: Buffer): void => {
      head = Buffer.concat([head, chunk]);
      if (!isComplete(head)) return;
      near.off('data', onData);
      this.#unknown.delete(near);
      this.#connect([originOf(head), to], listen, near, head);
    };
    near.on('data', onData);
  }

  #connect(link: Link, listen: string, near: Socket, head: Buffer): void {
    if (this.#faultOf(link).cut === true) {
      this.#total.cuts++;
      resetSocket(near);
      return;
    }
    const far = createConnection(split(listen));
    far.setNoDelay(true);
    near.setNoDelay(true);
    const common = { fault: () => this.#faultOf(link), counts: this.#total, random: this.#random };
    const forth = new FaultyPipe({ ...common, from: near, to: far });
    const back = new FaultyPipe({ ...common, from: far, to: near });
    const connection: Connection = { link, near, far, pipes: [forth, back] };
    this.#connections.add(connection);
    for (const socket of [near, far].filter(({ closed }) => !closed))
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
    far.on('error', () => far.destroy());
    near.on('close', () => this.#connections.delete(connection));
    forth.begin(head);
  }
}

/** Resets both sides of a connection, as a host does after a crash. */
function cutNow({ near, far }: Connection): void {
  resetSocket(near);
  resetSocket(far);
}

/** Whether the start of a connection has arrived: its first line, or its first TLS record. */
function isComplete(head: Buffer): boolean {
  if (head[0] === TLS_HANDSHAKE) return head.length >= 5 && head.length >= 5 + head.readUInt16BE(3);
  return head.includes('\n') || head.length >= FIRST_LINE_BYTES_MAX;
}

/**
 * Determines the origin from the first bytes of a connection. `GET /peer?from=2 HTTP/1.1` comes from node 2, and so
 * does a TLS connection that offers the ALPN protocol `kvorum-node-2`.
 */
function originOf(head: Buffer): Origin {
  const text = head.toString('latin1');
  const [, id] =
    (head[0] === TLS_HANDSHAKE ? /kvorum-node-(\d+)/ : /^GET \/peer\?from=(\d+) /).exec(text) ?? [];
  return id === undefined ? 'client' : Number(id);
}

function nameOf([from, to]: Link): string {
  return `${from}>${to}`;
}

function split(address: string): { readonly host: string; readonly port: number } {
  const at = address.lastIndexOf(':');
  return { host: address.slice(0, at), port: Number(address.slice(at + 1)) };
}
