import { LiveQueryFilter } from '../../../src/core/machine/features/collection/live-query-filter.ts';
import type { StoreEvent } from '../../../src/core/machine/framework/command.ts';
import { bodyForLog } from '../../../src/core/machine/root/body-for-log.ts';
import { type KeySelection, selectsKey } from '../../../src/lib/base/key-selection.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import type { Store } from '../../core/machine/store.ts';
import { eventsFrom } from '../../support/events-from.ts';
import { COLLECTIONS } from './collection-requests.ts';
import { drawAccessRequest } from './compare.ts';
import { Draw } from './draw.ts';
import { mayOf, only } from './rules.ts';
import { fillWithSecrets, secretsIn, type ShopIds } from './secrets.ts';
import { createWorld, PASSWORD, type World } from './world.ts';

/** Number of requests to each store. The requests delete some of the secrets. */
const REQUESTS_PER_STORE = 300;

export interface Leaks {
  /** Number of secrets returned to users who may read them. */
  readonly shown: number;
  /** Descriptions of requests that exceeded their user's permissions. */
  readonly wrong: readonly string[];
}

/**
 * Executes random requests from random users against complete stores. Every secret in a response must be readable by
 * the user, and a command must be denied if and only if the manual says so.
 */
export function findLeaks(seed: number, requests: number): Leaks {
  const random = new SeededRandom(seed);
  const wrong: string[] = [];
  let shown = 0;
  for (let done = 0; done < requests; done += REQUESTS_PER_STORE) {
    const guarded = new GuardedStore(createWorld(random));
    for (let at = 0; at < REQUESTS_PER_STORE; at++) {
      const user = random.pick([...guarded.world.content.users.keys()]);
      const { secrets, problem } = guarded.request(random, user);
      if (problem !== undefined) wrong.push(`seed ${seed}: ${user}: ${problem}`);
      shown += secrets;
    }
  }
  return { shown, wrong };
}

interface LeakCheck {
  readonly secrets: number;
  readonly problem?: string;
}

const NO_SECRETS: LeakCheck = { secrets: 0 };

/** A store filled with secrets, with authorization enabled. */
class GuardedStore {
  readonly world: World;
  readonly #ids: ShopIds;
  readonly #events: readonly StoreEvent[];
  readonly #sessions = new Map<string, { readonly id: number; sequence: number }>();

  constructor(world: World) {
    this.world = world;
    const { store } = world;
    this.#ids = fillWithSecrets(store);
    this.#events = eventsFrom(store.tree, 1, Infinity);
    const secret = new Uint8Array(32);
    store.run('kvorum-auth', {
      kind: 'put-user',
      name: 'root',
      roles: ['admin'],
      password: PASSWORD,
      secret,
    });
    store.run('kvorum-auth', { kind: 'set-mode', mode: 'on' });
  }

  /** Makes one request, and reports any problem with its response. */
  request(random: SeededRandom, user: string): LeakCheck {
    const { content, store } = this.world;
    const { request, need } = drawAccessRequest(new Draw(random, content, user), this.world);
    if (request.kind === 'part') return NO_SECRETS;
    const may = mayOf(content.users.get(user) ?? []);
    const isAllowed = need(may);
    if (request.kind === 'watch')
      return isAllowed
        ? this.#checkForLeaks(may, request, this.#seenBy(request.machine, request.selection))
        : NO_SECRETS;
    // These requests would make the model out of date, or depend on changes made by other requests.
    const isOutside = /"(kvorum-auth|sessions|revoke|time-to-live|requests)"/;
    if (isOutside.test(JSON.stringify([request.machine, request.body]))) return NO_SECRETS;
    const body = withIds(request.body, this.#ids);
    if (request.kind === 'query')
      return isAllowed
        ? this.#checkForLeaks(may, request, store.root.query(store.tree, request.machine, body))
        : NO_SECRETS;
    const outcome = this.#apply(random, user, request.machine, body);
    const isDenied = outcome.kind === 'refused' && outcome.code === 'DENIED';
    if (isDenied === isAllowed)
      return { secrets: 0, problem: `${JSON.stringify(request)} was ${isDenied ? 'denied' : 'done'}` };
    return this.#checkForLeaks(may, request, outcome);
  }

  #seenBy(machine: string, selection: KeySelection): readonly StoreEvent[] {
    const live = machine === COLLECTIONS ? LiveQueryFilter.of(selection) : undefined;
    return this.#events.filter(
      (event) => event.machine === machine && (live?.selects(event) ?? selectsKey(selection, event.key)),
    );
  }

  #checkForLeaks(may: ReturnType<typeof mayOf>, request: object, result: unknown): LeakCheck {
    const secrets = secretsIn(result);
    const leaked = secrets.find(([machine, key]) => !may('read', machine, only(key)));
    if (leaked === undefined) return { secrets: secrets.length };
    return { secrets: 0, problem: `${JSON.stringify(request)} showed ${JSON.stringify(leaked)}` };
  }

  #apply(random: SeededRandom, user: string, machine: string, body: unknown): ReturnType<Store['applyRaw']> {
    const { store } = this.world;
    let session = this.#sessions.get(user);
    if (session === undefined) {
      const by = { user, address: '' };
      const opened = store.applyRaw('sessions', { kind: 'open', ttlMs: 3_600_000, by }, undefined);
      if (opened.kind !== 'applied') throw new Error(opened.message);
      session = { id: (opened.result as { readonly id: number }).id, sequence: 0 };
      this.#sessions.set(user, session);
    }
    const sequence = ++session.sequence;
    const stamp = { id: session.id, sequence, ackedBelow: sequence };
    const logged = bodyForLog({ machine, body }, random);
    return store.applyRaw(machine, logged, stamp);
  }
}

/** Replaces the ids in a request with those of records that exist in the shop. */
function withIds(body: unknown, ids: ShopIds): unknown {
  if (typeof body !== 'object' || body === null || body instanceof Uint8Array) return body;
  if (Array.isArray(body)) return body.map((item) => withIds(item, ids));
  return Object.fromEntries(
    Object.entries(body).map(([name, field]) => [name, ids[name] ?? withIds(field, ids)]),
  );
}
