import {
  type AccessRequest,
  missingPermission,
  describeDenial,
} from '../../../src/core/machine/root/auth/authorize.ts';
import type { KeySelection } from '../../../src/lib/base/key-selection.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { Draw } from './draw.ts';
import { CLUSTER_PARTS } from './edges.ts';
import { drawRequest, drawTxn, drawWatch, KINDS } from './requests.ts';
import { between, mayOf, type Need, only } from './rules.ts';
import { createWorld, type World } from './world.ts';

/** Number of requests to each store before a new one is created with different users and permissions. */
const REQUESTS_PER_STORE = 500;

export interface Difference {
  readonly user: string;
  readonly request: AccessRequest;
  /** Decision according to the rules in the manual. */
  readonly expected: 'allowed' | 'refused';
  readonly actual: string;
}

export interface Comparison {
  readonly requests: number;
  /** Number of requests that the manual allows. */
  readonly allowed: number;
  readonly differences: readonly Difference[];
}

/** Authorizes random requests from random users, and compares each decision with the rules in the manual. */
export function comparePermissions(seed: number, requests: number): Comparison {
  const random = new SeededRandom(seed);
  const differences: Difference[] = [];
  let allowed = 0;
  let world = createWorld(random);
  for (let done = 0; done < requests; done++) {
    if (done % REQUESTS_PER_STORE === REQUESTS_PER_STORE - 1) world = createWorld(random);
    const user = random.pick([...world.content.users.keys()]);
    const { request, need } = drawAccessRequest(new Draw(random, world.content, user), world);
    const may = mayOf(world.content.users.get(user) ?? []);
    const isAllowed = need(may);
    if (isAllowed) allowed++;
    const missing = missingPermission(world.store.tree, user, request);
    // A denial must name a permission that the user does not have.
    const isTrue =
      missing === undefined || !may(missing.may, missing.machine, between(missing.from, missing.to));
    if (isAllowed === (missing === undefined) && isTrue) continue;
    const expected = isAllowed ? 'allowed' : 'refused';
    differences.push({
      user,
      request,
      expected,
      actual: missing === undefined ? 'allowed' : describeDenial(user, missing),
    });
  }
  return { requests, allowed, differences };
}

interface Drawn {
  readonly request: AccessRequest;
  readonly need: Need;
}

export function drawAccessRequest(draw: Draw, { store }: World): Drawn {
  const kind = draw.random.integer(1, 10);
  if (kind === 1) {
    const part = draw.pick(CLUSTER_PARTS);
    const verb = draw.pick(['read', 'write'] as const);
    return { request: { kind: 'part', may: verb, part }, need: (may) => may(verb, 'cluster', only(part)) };
  }
  if (kind <= 3) {
    const { machine, selection, need } = drawWatch(draw);
    return { request: { kind: 'watch', machine, selection: selection as KeySelection }, need };
  }
  const { type, machine, body, need } = kind <= 5 ? drawTxn(draw) : drawRequest(draw, draw.pick(KINDS));
  const parsed =
    type === 'command' ? store.root.parseCommand(machine, body) : store.root.parseQuery(machine, body);
  if (parsed.kind !== 'parsed') throw new Error(`${machine} ${JSON.stringify(body)}: ${parsed.message}`);
  return { request: { kind: type, machine, body: parsed.value }, need };
}
