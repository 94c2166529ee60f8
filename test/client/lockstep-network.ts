import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** Number of event loop turns without traffic after which the process has done all that it can without the network. */
const QUIET_TURNS = 20;
const STEPS_PER_ROUND_TRIP = 2;

interface Held {
  readonly dueStep: number;
  readonly deliver: () => void;
}

/**
 * Proxies that put each node of this process into a region of its own. Bytes between regions are held until the process
 * is quiet, and then all move one step, so steps measure latency whatever the host's speed. A new connection between
 * regions first waits one round trip, as for TCP's handshake.
 */
export class LockstepNetwork implements AsyncDisposable {
  /** The node in whose region new client connections start. */
  clientRegion = 1;
  onStep: () => void = () => undefined;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  #held: Held[] = [];
  #step = 0;
  #quietTurns = 0;
  #running: Promise<void> | undefined;

  async add(id: number, port: number, nodePort: number): Promise<void> {
    const server = createServer({ noDelay: true, allowHalfOpen: true }, (caller) => {
      this.#track(caller).once('data', (head: Buffer) => this.#connect(caller, head, id, nodePort));
    });
    this.#servers.push(server);
    await once(server.listen(port, '127.0.0.1'), 'listening');
  }

  /** Waits until no bytes are in flight, and returns the number of round trips that the action then takes. */
  async count(action: () => Promise<unknown>): Promise<number> {
    this.#onTraffic();
    await this.#running;
    const firstStep = this.#step;
    await action();
    return (this.#step - firstStep) / STEPS_PER_ROUND_TRIP;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
    await this.#running;
  }

  #connect(caller: Socket, head: Buffer, id: number, port: number): void {
    const region = Number(/^GET \/peer\?from=(\d+)/.exec(head.toString('latin1'))?.[1] ?? this.clientRegion);
    const node = this.#track(connect({ host: '127.0.0.1', port, noDelay: true, allowHalfOpen: true }));
    const openStep = this.#step + STEPS_PER_ROUND_TRIP;
    const carry = (deliver: () => void): void => {
      if (region === id) deliver();
      else this.#held.push({ dueStep: Math.max(this.#step, openStep) + 1, deliver });
      this.#onTraffic();
    };
    const pipe = (from: Socket, to: Socket): void => {
      from.on('data', (data) => carry(() => to.write(data)));
      from.on('end', () => carry(() => to.end()));
      from.on('error', () => carry(() => to.destroy()));
    };
    carry(() => node.write(head));
    pipe(caller, node);
    pipe(node, caller);
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    this.#onTraffic();
    return socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
  }

  #onTraffic(): void {
    this.#quietTurns = 0;
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    for (;;) {
      await nextTurn();
      if (++this.#quietTurns < QUIET_TURNS) continue;
      if (this.#held.length === 0) break;
      this.#step++;
      this.onStep();
      this.#quietTurns = 0;
      const due = this.#held.filter(({ dueStep }) => dueStep <= this.#step);
      this.#held = this.#held.filter(({ dueStep }) => dueStep > this.#step);
      for (const { deliver } of due) deliver();
    }
    this.#running = undefined;
  }
}
