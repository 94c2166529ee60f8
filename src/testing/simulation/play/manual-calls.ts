import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { CallerId, Input } from '../../../core/replica/shared/input.ts';
import type { WatchOutput } from '../../../core/replica/shared/output.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { SimulatedResponse, SimulatedCall } from '../calls.ts';
import type { SimulatedClient } from '../clients/simulated-client.ts';
import type { World } from '../world.ts';

/** A call that a user made manually, and its outcome. */
export interface ManualCall {
  /** Sequence number of the call in the run, from 1. */
  readonly number: number;
  readonly node: NodeId;
  readonly text: string;
  readonly atUs: number;
  answer: string | undefined;
  isRefused: boolean;
  endUs: number | undefined;
}

/** First id of the manual clients, above the ids of all other clients. */
const FIRST_CLIENT = 1_000;
const RETRY_INTERVAL_US = 1_000_000;

/** Calls that a user makes manually. Each node has its own client, which shares that node's network connectivity. */
export class ManualCalls {
  readonly all: ManualCall[] = [];
  /** Fencing tokens of the locks that clients requested, by node and lock name. */
  readonly tokens: Map<string, number> = new Map();
  readonly #world: World;
  readonly #clients = new Map<NodeId, SimulatedClient>();

  constructor(world: World) {
    this.#world = world;
  }

  /**
   * Makes a call that consists of one or more requests. They are sent in sequence until `say` returns a text; the last
   * request is repeated every second until then.
   *
   * @param say - formats a response for display; returns undefined if the call has no result yet
   */
  make(
    node: NodeId,
    text: string,
    requests: readonly SimulatedCall[],
    describe: (response: SimulatedResponse & { readonly kind: 'ok' }) => string | undefined,
  ): void {
    const { events } = this.#world;
    const made = this.#record(node, text);
    const ask = ([request, ...later]: readonly SimulatedCall[]): void => {
      if (request === undefined || this.#world.calmed) return;
      this.clientAt(node).submit(request, (response) => {
        const description = response.kind === 'ok' ? describe(response) : refusal(response);
        if (description === undefined) {
          if (later.length > 0) ask(later);
          else events.after(RETRY_INTERVAL_US, () => ask([request]));
          return;
        }
        made.endUs = events.nowUs;
        made.isRefused = response.kind !== 'ok';
        made.answer = description;
      });
    };
    ask(requests);
  }

  /** Asks a leader for a membership change or leadership transfer. The requests are sent in sequence. */
  administer(leader: NodeId, text: string, requests: readonly ((caller: CallerId) => Input)[]): void {
    const { events } = this.#world;
    const made = this.#record(leader, text);
    const ask = ([request, ...later]: typeof requests): void => {
      if (request === undefined || this.#world.calmed) return;
      this.#world.administer(leader, request, (reply) => {
        if (reply.kind === 'result' && later.length > 0) return ask(later);
        if (reply.kind === 'error' && reply.code === 'LEARNER_BEHIND')
          return events.after(RETRY_INTERVAL_US, () => ask([request, ...later]));
        made.endUs = events.nowUs;
        made.isRefused = reply.kind === 'error';
        made.answer = reply.kind === 'error' ? `refused: ${reply.message}` : 'done';
      });
    };
    ask(requests);
  }

  /** Watches a key, as long as the node is up. */
  watch(node: NodeId, key: string): void {
    const made = this.#record(node, `watch ${key}`);
    made.answer = 'nothing yet';
    const seen: string[] = [];
    const end = (reason: string): void => {
      if (made.endUs !== undefined) return;
      made.endUs = this.#world.events.nowUs;
      made.answer = `${seen.length} changes, then ${reason}`;
    };
    const reader = {
      take: (_: number, output: WatchOutput): void => {
        if (output.kind === 'ended') return end(output.message);
        if (output.kind !== 'events') return;
        seen.push(...output.events.map(formatEvent));
        made.answer = seen.slice(-3).join(', ');
      },
      nodeDown: (id: NodeId): void => {
        if (id === node) end(`node ${node} went down`);
      },
    };
    this.#world.readers.push(reader);
    const watch = this.#world.requests.newWatchId(reader);
    const selection = { machine: 'kv', key, prefix: false };
    const isDelivered = this.#world.sendInput(node, {
      kind: 'watch',
      watch,
      selection,
      fromRevision: undefined,
      by: 'internal',
    });
    if (!isDelivered) end(`node ${node} is down`);
  }

  /** Returns the client that is located at a node. */
  clientAt(node: NodeId): SimulatedClient {
    const known = this.#clients.get(node);
    if (known !== undefined) return known;
    const { network } = this.#world;
    const client = this.#world.makeClient(FIRST_CLIENT + node, new SeededRandom(node), {
      endpoints: [node],
      ask: (target, call, makeInput, onReply) => {
        const isReached = target === node || !(network.isCut(node, target) || network.isCut(target, node));
        this.#world.requests.ask(isReached ? target : node, call, makeInput, onReply);
      },
    });
    this.#clients.set(node, client);
    return client;
  }

  #record(node: NodeId, text: string): ManualCall {
    const call: ManualCall = {
      number: this.all.length + 1,
      node,
      text,
      atUs: this.#world.events.nowUs,
      answer: undefined,
      isRefused: false,
      endUs: undefined,
    };
    this.all.push(call);
    return call;
  }
}

function refusal(response: Exclude<SimulatedResponse, { readonly kind: 'ok' }>): string {
  return response.kind === 'unknown'
    ? 'no answer in time: it may have taken effect, or may still do so'
    : `refused, without effect: ${response.code}`;
}

function formatEvent({ kind, value, revision }: StoreEvent): string {
  const { value: bytes } = value as { readonly value?: Uint8Array };
  return kind === 'put' && bytes !== undefined
    ? `${new TextDecoder().decode(bytes)} (revision ${revision})`
    : `${kind} (revision ${revision})`;
}
