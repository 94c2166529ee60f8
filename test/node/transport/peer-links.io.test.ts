import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { Message } from '../../../src/core/raft/message.ts';
import { DEFAULT_LIMITS } from '../../../src/node/config.ts';
import type { PeerHandshake, PeerDecision } from '../../../src/node/transport/peer-handshake.ts';
import { PeerLinks } from '../../../src/node/transport/peer-links.ts';
import { encodePeerFrames } from '../../../src/wire/peer-codec.ts';
import { until } from '../../support/until.ts';

/** One end of a link, with its own port. */
class End implements AsyncDisposable {
  readonly id: number;
  readonly got: Message[] = [];
  readonly reported: string[] = [];
  address = '';
  decision: PeerDecision = { kind: 'accept' };
  readonly #server: Server = createServer();
  readonly #sockets = new WebSocketServer({ noServer: true, perMessageDeflate: false });
  #links: PeerLinks | undefined;
  handshake!: PeerHandshake;
  limits = { redialMsMin: 10, redialMsMax: 50, pingMs: 50, handshakeMs: 500 };

  constructor(id: number) {
    this.id = id;
    this.#server.on('upgrade', (request, socket, head) => {
      this.#sockets.handleUpgrade(request, socket, head, (web) => this.links.accept(web, request.socket));
    });
  }

  async listen(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    this.address = `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return this.address;
  }

  connect(members: readonly { readonly id: number; readonly address: string }[]): void {
    this.handshake = {
      helloTo: (to) => ({
        kind: 'peer-hello',
        clusterId: 'c',
        nodeId: this.id,
        to,
        incarnation: `i${this.id}`,
        address: this.address,
        formed: false,
        knownIncarnation: undefined,
        protocolMin: 1,
        protocol: 2,
      }),
      validateCaller: () => this.decision,
      validateResponder: () => ({ kind: 'accept' }),
    };
    this.#links = new PeerLinks({
      majorityMs: () => this.id / 2,
      self: this.id,
      peers: members
        .filter(({ id }) => id !== this.id)
        .map(({ id, address }) => ({ id, addresses: [address] })),
      handshake: this.handshake,
      limits: { ...DEFAULT_LIMITS, ...this.limits },
      events: {
        onMessages: (messages) => this.got.push(...messages),
        onUp: (peer) => this.reported.push(`up ${peer}`),
        onDown: (peer) => this.reported.push(`down ${peer}`),
        onUnreachable: (peer) => this.reported.push(`unreachable ${peer}`),
        onSending: (peer) => this.reported.push(`sending ${peer}`),
        onRefused: (_, code) => this.reported.push(`refused ${code}`),
        onAmnesia: () => this.reported.push('amnesia'),
        onRemoved: () => this.reported.push('removed'),
        onCaller: ({ nodeId, address }) => this.reported.push(`caller ${nodeId} at ${address}`),
        onCallerLost: (peer) => this.reported.push(`caller ${peer} lost`),
      },
    });
    this.#links.start();
  }

  get links(): PeerLinks {
    return this.#links!;
  }

  async until(reported: string): Promise<void> {
    await until(
      `node ${this.id} is told ${reported}, after ${this.reported.join(', ')}`,
      () => this.reported.includes(reported) || undefined,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.links.close();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

async function pair(limits: Partial<End['limits']> = {}): Promise<readonly [End, End]> {
  const ends = [new End(1), new End(2)] as const;
  const members = [
    { id: 1, address: await ends[0].listen() },
    { id: 2, address: await ends[1].listen() },
  ];
  for (const end of ends) Object.assign(end.limits, limits);
  for (const end of ends) end.connect(members);
  return ends;
}

const heartbeat = (from: number, to: number, readRound: number): Message => ({
  kind: 'heartbeat-response',
  from,
  to,
  term: 1,
  readRound,
  sentMs: 0,
  clockMs: 0,
  promiseMs: 0,
});

test('messages that are sent together arrive in order', async () => {
  const [first, second] = await pair();
  await using one = first;
  await using two = second;
  await one.until('up 2');
  const messages = Array.from({ length: 100 }, (_, round) => heartbeat(1, 2, round));
  one.links.send([...messages, heartbeat(1, 3, 7)]);
  await until('all arrive', () => two.got.length >= 100 || undefined);
  expect(two.got).toEqual(messages);
});

test('both ends measure the round trip, and learn how fast the other node reaches a majority', async () => {
  const [first, second] = await pair();
  await using one = first;
  await using two = second;
  for (const [end, peer] of [
    [one, 2],
    [two, 1],
  ] as const) {
    const { roundTripMs } = await until('both times', () => {
      const times = end.links.times.get(peer);
      return times?.roundTripMs !== undefined && times.majorityMs === peer / 2 ? times : undefined;
    });
    expect(roundTripMs).toBeGreaterThan(0);
  }
});

test('a simulated partition affects only one direction, and can be healed', async () => {
  const [first, second] = await pair();
  await using one = first;
  await using two = second;
  await Promise.all([one.until('up 2'), two.until('up 1')]);
  one.links.setCut({ to: [2], from: [] });
  await one.until('down 2');
  one.links.send([heartbeat(1, 2, 1)]);
  two.links.send([heartbeat(2, 1, 2)]);
  await until('the other direction works', () => one.got.length === 1 || undefined);
  expect(two.got).toEqual([]);
  one.links.setCut({ to: [], from: [2] });
  await two.until('down 1');
  await until('it sends again', () => one.links.up.includes(2) || undefined);
  one.links.send([heartbeat(1, 2, 3)]);
  await until('it arrives', () => two.got.length === 1 || undefined);
  expect(two.links.up).toEqual([]);
  one.links.setCut({ to: [], from: [] });
  await until('both directions work', () => two.links.up.includes(1) || undefined);
});

test('a rejection is reported once at both ends, and the node keeps dialling', async () => {
  const two = new End(2);
  two.decision = { kind: 'refuse', code: 'CLUSTER_MISMATCH', message: 'another cluster' };
  await using one = new End(1);
  const members = [
    { id: 1, address: await one.listen() },
    { id: 2, address: await two.listen() },
  ];
  one.connect(members);
  two.connect(members);
  await using _ = two;
  await one.until('refused CLUSTER_MISMATCH');
  await until(
    'it was refused again and again',
    () => two.reported.filter((reported) => reported.startsWith('refused')).length > 3 || undefined,
  );
  expect(one.reported.filter((reported) => reported.startsWith('refused'))).toHaveLength(1);
  two.decision = { kind: 'accept' };
  await one.until('up 2');
});

test("a node's data loss is reported only to that node", async () => {
  const [first, second] = await pair();
  await using one = first;
  await using two = second;
  two.decision = { kind: 'refuse', code: 'AMNESIA', message: 'forgotten' };
  one.links.setCut({ to: [2], from: [] });
  one.links.setCut({ to: [], from: [] });
  await one.until('amnesia');
  expect(two.reported).not.toContain('amnesia');
});

test('peers can be added, moved and removed while the links are open', async () => {
  await using one = new End(1);
  await using two = new End(2);
  await using three = new End(3);
  const at = [await one.listen(), await two.listen(), await three.listen()] as const;
  one.connect([]);
  two.connect([{ id: 1, address: at[0] }]);
  three.connect([]);
  await one.until(`caller 2 at ${at[1]}`);
  one.links.update([{ id: 2, addresses: [at[1]] }]);
  await one.until('up 2');
  one.links.update([{ id: 2, addresses: [at[2]] }]);
  await one.until('down 2');
  await three.until(`caller 1 at ${at[0]}`);
  one.links.update([]);
  await three.until('caller 1 lost');
  expect(one.links.up).toEqual([]);
});

test('a removed member is notified, whether it dials or is dialled', async () => {
  const [first, second] = await pair();
  await using one = first;
  await using two = second;
  await Promise.all([one.until('up 2'), two.until('up 1')]);
  one.decision = { kind: 'refuse', code: 'MEMBER_REMOVED', message: 'removed' };
  one.links.update([]);
  await two.until('removed');
  await one.until('refused MEMBER_REMOVED');
});

test('a silent peer is disconnected and dialled again', async () => {
  // The second peer accepts the socket and never responds, not even to the upgrade.
  await using one = new End(1);
  const unresponsive = createServer();
  await new Promise<void>((resolve) => unresponsive.listen(0, '127.0.0.1', resolve));
  let dialled = 0;
  unresponsive.on('upgrade', (_, socket) => {
    dialled++;
    socket.on('error', () => socket.destroy());
  });
  one.connect([
    { id: 1, address: await one.listen() },
    { id: 2, address: `127.0.0.1:${(unresponsive.address() as AddressInfo).port}` },
  ]);
  await until('it dials again', () => dialled >= 2 || undefined);
  unresponsive.closeAllConnections();
  unresponsive.close();
});

test('a peer is unreachable if it accepts the next connection, but sends no hello', async () => {
  const [first, second] = await pair();
  await using one = first;
  await using two = second;
  await Promise.all([one.until('up 2'), two.until('up 1')]);
  two.links.setCut({ to: [], from: [1] });
  await one.until('unreachable 2');

  // The report is repeated after the last of the peer's own messages.
  one.reported.length = 0;
  two.links.close();
  await one.until('unreachable 2');
});

test('a hello after a goodbye does not bring the link up', async () => {
  await using one = new End(1);
  const peer = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => peer.close());
  await once(peer, 'listening');
  const goodbye = { kind: 'peer-goodbye', code: 'SHUTTING_DOWN', message: 'stopping' } as const;
  peer.on('connection', (socket) => socket.send(encodePeerFrames([goodbye, one.handshake.helloTo(1)])));
  one.connect([{ id: 2, address: `127.0.0.1:${(peer.address() as AddressInfo).port}` }]);
  await one.until('unreachable 2');
  expect(one.reported).not.toContain('up 2');
});

test('the parts of a message are reported, and those of pings are not', async () => {
  await using one = new End(1);
  one.limits = { ...one.limits, pingMs: 60_000, handshakeMs: 60_000 };
  one.connect([{ id: 1, address: await one.listen() }]);
  const socket = new WebSocket(`ws://${one.address}/peer`);
  const [[{ socket: tcpSocket }]] = await Promise.all([once(socket, 'upgrade'), once(socket, 'open')]);
  socket.send(encodePeerFrames([{ ...one.handshake.helloTo(1), nodeId: 2 }]));
  await once(socket, 'message');

  const ping = Buffer.concat([Buffer.of(0x89, 0x80 | 125), Buffer.alloc(4 + 125)]);
  for (let count = 0; count < 5; count++) {
    tcpSocket.write(ping.subarray(0, -1));
    await new Promise(setImmediate);
    tcpSocket.write(ping.subarray(-1));
    await once(socket, 'pong');
  }
  expect(one.reported).not.toContain('sending 2');

  socket.send(Buffer.alloc(1000), { fin: false });
  await one.until('sending 2');
  socket.terminate();
});

test('a new link measures its round trip without waiting for the ping interval', async () => {
  const [first, second] = await pair({ pingMs: 3_600_000 });
  await using one = first;
  await using _ = second;
  expect(await until('a round trip', () => one.links.times.get(2)?.roundTripMs)).toBeGreaterThan(0);
});
