import { setTimeout as pause } from 'node:timers/promises';
import { runAll } from '../../../bench/measure/closed-load.ts';
import type { Client } from '../../../src/client/client.ts';

/** A case runs alone with copy 0 of its data, and then with all other copies at once. */
export const COPIES = 17;
export const DAY_MS = 86_400_000;

/** Work whose longest turn is measured. The cases of a group share a node, and build on each other. */
export interface TurnCase {
  readonly name: string;
  /** The requests that it drives, as `MACHINE command KIND` or `MACHINE query KIND`. */
  readonly drives: readonly string[];
  /** Set if the longest turn is one entry or one revision, which cannot be divided. */
  readonly isAtomic?: boolean;
  /** Set for loading data and for background tasks, which run once. */
  readonly isSingle?: boolean;
  run(client: Client, copy: number): Promise<unknown>;
}

type Fields = object | ((copy: number, client: Client) => object | Promise<object>);

/** Builds requests and cases for one state machine. */
export class Machine {
  readonly #name: string;

  constructor(name: string) {
    this.#name = name;
  }

  /** Sends a command, and fails if the state machine refuses it. */
  async send<Result>(client: Client, kind: string, fields: object = {}): Promise<Result> {
    return accepted(await client.machine(this.#name).command({ kind, ...fields }));
  }

  async ask<Result>(client: Client, kind: string, fields: object = {}): Promise<Result> {
    return accepted(await client.machine(this.#name).query({ kind, ...fields }));
  }

  command(kind: string, what: string, fields: Fields = {}): TurnCase {
    return {
      name: `${this.#name} ${kind}: ${what}`,
      drives: [`${this.#name} command ${kind}`],
      isAtomic: true,
      run: async (client, copy) => this.send(client, kind, await resolve(fields, copy, client)),
    };
  }

  query(kind: string, what: string, fields: Fields = {}): TurnCase {
    return {
      name: `${this.#name} ${kind}: ${what}`,
      drives: [`${this.#name} query ${kind}`],
      run: async (client, copy) => this.ask(client, kind, await resolve(fields, copy, client)),
    };
  }

  /** Returns a case that sends `count` commands, many at a time. */
  fill(kind: string, count: number, fields: Fields, inFlight = 256): TurnCase {
    const one = this.command(kind, `${count.toLocaleString('en')} times`, fields);
    return {
      ...task(one.name, (client) => repeat(count, (at) => one.run(client, at), inFlight)),
      drives: one.drives,
    };
  }
}

function resolve(fields: Fields, copy: number, client: Client): Promise<object> | object {
  return typeof fields === 'function' ? fields(copy, client) : fields;
}

function accepted<Result>({ result }: { readonly result: unknown }): Result {
  if ((result as { kind?: string }).kind?.endsWith('refused') === true)
    throw new Error(JSON.stringify(result));
  return result as Result;
}

export function task(name: string, run: TurnCase['run']): TurnCase {
  return { name, drives: [], isSingle: true, run };
}

export function repeat(count: number, call: (at: number) => Promise<unknown>, inFlight = 256): Promise<void> {
  return runAll(
    async (at) => {
      await call(at);
    },
    { count, inFlight },
  );
}

export function list<Item>(length: number, make: (at: number) => Item): Item[] {
  return Array.from({ length }, (_, at) => make(at));
}

/** Reads this many events of a watch. */
export async function readWatch(watch: AsyncIterable<unknown>, count: number): Promise<void> {
  let left = count;
  for await (const _ of watch) if (--left === 0) return;
  throw new Error(`the watch ended ${left} events early`);
}

/** Returns a case that replays the first events of a state machine. */
export function replay(machine: string, count: number): TurnCase {
  return {
    name: `${machine} watch: replays ${count.toLocaleString('en')} events`,
    drives: [],
    run: (client, copy) =>
      readWatch(client.machine(machine).watch({ prefix: '', fromRevision: 2 + copy }), count),
  };
}

/** Waits until background work no longer changes the size of the store. */
export async function untilSettled(client: Client): Promise<void> {
  for (let [before, bytes] = [Infinity, 0]; Math.abs(before - bytes) > 1_000; await pause(1_500)) {
    const response = await fetch(`http://${client.endpoints[0]}/status`);
    before = bytes;
    bytes = ((await response.json()) as { readonly stateBytes: number }).stateBytes;
  }
}
