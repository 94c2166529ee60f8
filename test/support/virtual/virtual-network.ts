import type { VirtualClock } from './virtual-clock.ts';
import { VirtualProcess } from './virtual-process.ts';
import { type Segment, systemError, VirtualSocket } from './virtual-socket.ts';

/**
 * How a link fails. `drop` loses segments, which are retransmitted after the heal. `forget` also loses the open
 * connections for good, as a NAT does. `reset` resets and refuses connections. `delay` adds latency.
 */
export type LinkFault = 'drop' | 'forget' | 'reset' | 'delay';

interface NetworkOptions {
  readonly clock: VirtualClock;
  /** Returns the one-way latency of the next segment between two hosts. */
  readonly latencyMs: (from: string, to: string) => number;
  readonly onDelivery: (to: string, segment: Segment) => void;
}

interface Listener {
  readonly owner: VirtualProcess;
  readonly accept: (socket: VirtualSocket) => void;
}

/** One direction of a connection. */
interface Flow {
  readonly sender: VirtualSocket;
  readonly receiver: VirtualSocket;
  readonly inFlight: { readonly segment: Segment; readonly dueMs: number }[];
  /** When the first segment arrived whose acknowledgement is being dropped. */
  unacknowledgedMs?: number | undefined;
}

const RETRANSMIT_MS_MIN = 200;
export const RETRANSMIT_MS_MAX = 3_200;
const SYN_RETRY_MS = 1_000;
const DELAY_MS = 400;

/** TCP between virtual processes: ordered, and retransmitted with exponential backoff while a direction is cut. */
export class VirtualNetwork {
  readonly #options: NetworkOptions;
  readonly #clock: VirtualClock;
  readonly #listeners = new Map<string, Listener>();
  readonly #cuts = new Set<{ readonly from: string; readonly to: string; readonly fault: LinkFault }>();
  /** The flows that no link has forgotten. */
  readonly #flows = new Set<Flow>();

  constructor(options: NetworkOptions) {
    this.#options = options;
    this.#clock = options.clock;
  }

  /** Accepts connections in the current process. Returns the function that closes the port. */
  listen(port: number, accept: Listener['accept']): () => void {
    const owner = VirtualProcess.current;
    const address = `${owner.host}:${port}`;
    const close = (): void => {
      if (owner.handles.delete(handle)) this.#listeners.delete(address);
    };
    const handle = { describe: () => `a listener at ${address}`, onExit: close };
    owner.handles.add(handle);
    this.#listeners.set(address, { owner, accept });
    return close;
  }

  /** Connects from the current process. */
  connect(host: string, port: number): VirtualSocket {
    const socket = new VirtualSocket(VirtualProcess.current, host, { allowHalfOpen: false });
    const roundTripMs = this.#delayMs(socket.owner.host, host) + this.#delayMs(host, socket.owner.host);
    this.#clock.schedule(roundTripMs, () => this.#establish(socket, port));
    return socket;
  }

  /** Injects a fault into one direction between two hosts. Returns the function that heals it. */
  cut(from: string, to: string, fault: LinkFault): () => void {
    const cut = { from, to, fault: fault === 'forget' ? 'drop' : fault } as const;
    this.#cuts.add(cut);
    for (const flow of this.#flows) {
      const hosts = [flow.sender.owner.host, flow.receiver.owner.host];
      if (!hosts.includes(from) || !hosts.includes(to)) continue;
      if (fault === 'forget') this.#flows.delete(flow);
      if (fault === 'reset') flow.receiver.receive('RST');
    }
    return () => void this.#cuts.delete(cut);
  }

  #establish(socket: VirtualSocket, port: number): void {
    if (!socket.isOpen) return;
    const [from, to] = [socket.owner.host, socket.remoteAddress];
    const isCut = (fault: LinkFault): boolean => this.#has(from, to, fault) || this.#has(to, from, fault);
    if (isCut('drop')) return this.#clock.schedule(SYN_RETRY_MS, () => this.#establish(socket, port));
    const listener = this.#listeners.get(`${to}:${port}`);
    if (listener === undefined || isCut('reset'))
      return socket.owner.run(() => socket.destroy(systemError('ECONNREFUSED')));
    const accepted = new VirtualSocket(listener.owner, from, { allowHalfOpen: true });
    this.#openFlow(socket, accepted);
    this.#openFlow(accepted, socket);
    listener.owner.run(() => listener.accept(accepted));
    socket.owner.run(() => socket.isOpen && socket.emit('connect'));
  }

  #openFlow(sender: VirtualSocket, receiver: VirtualSocket): void {
    const flow: Flow = { sender, receiver, inFlight: [] };
    this.#flows.add(flow);
    sender.transmit = (segment) => {
      const delayMs = this.#delayMs(sender.owner.host, receiver.owner.host);
      flow.inFlight.push({ segment, dueMs: this.#clock.nowMs + delayMs });
      if (flow.inFlight.length === 1) this.#clock.schedule(delayMs, () => this.#deliver(flow));
    };
  }

  #deliver(flow: Flow, retransmitMs = RETRANSMIT_MS_MIN): void {
    const { receiver, inFlight } = flow;
    if (!this.#flows.has(flow)) return;
    if (this.#isStalled(flow)) {
      const nextMs = Math.min(2 * retransmitMs, RETRANSMIT_MS_MAX);
      return this.#clock.schedule(retransmitMs, () => this.#deliver(flow, nextMs));
    }
    const { segment } = inFlight.shift()!;
    this.#options.onDelivery(receiver.owner.host, segment);
    if (receiver.isOpen) receiver.receive(segment);
    else if (typeof segment !== 'string') receiver.transmit?.('RST');
    const [next] = inFlight;
    if (next !== undefined)
      this.#clock.schedule(Math.max(0, next.dueMs - this.#clock.nowMs), () => this.#deliver(flow));
  }

  /** A one-way cut also stalls the other direction, once its sender has missed acknowledgements for a retransmission timeout. */
  #isStalled(flow: Flow): boolean {
    const [from, to] = [flow.sender.owner.host, flow.receiver.owner.host];
    const { nowMs } = this.#clock;
    flow.unacknowledgedMs = this.#has(to, from, 'drop') ? (flow.unacknowledgedMs ?? nowMs) : undefined;
    return this.#has(from, to, 'drop') || nowMs - (flow.unacknowledgedMs ?? nowMs) > RETRANSMIT_MS_MIN;
  }

  #delayMs(from: string, to: string): number {
    return this.#options.latencyMs(from, to) + (this.#has(from, to, 'delay') ? DELAY_MS : 0);
  }

  #has(from: string, to: string, fault: LinkFault): boolean {
    for (const cut of this.#cuts) if (cut.from === from && cut.to === to && cut.fault === fault) return true;
    return false;
  }
}
