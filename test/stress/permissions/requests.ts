import { BUILT_IN_REQUESTS } from '../../../src/core/machine/root/built-in-requests.ts';
import { AUTH_COMMANDS, AUTH_QUERIES } from './auth-requests.ts';
import {
  COLLECTION_COMMANDS,
  COLLECTION_QUERIES,
  COLLECTIONS,
  collectionWatch,
  documentsComparison,
} from './collection-requests.ts';
import { type GeneratedRequest, type Draw, fixedRequest, type RequestGenerators, VALUE } from './draw.ts';
import { SERVICES, SHOP_PARTS } from './edges.ts';
import { KV_COMMANDS, KV_QUERIES, kvWatch } from './kv-requests.ts';
import { every, type Need, only } from './rules.ts';
import * as shared from './shared-requests.ts';
import { SHOP_COMMANDS, SHOP_QUERIES } from './shop-requests.ts';
import { CUSTOM_MACHINE } from './world.ts';

/**
 * Kvorum cannot know which keys a request to a custom state machine touches, so the request requires a permission for
 * all of them.
 */
const CUSTOM_COMMANDS: RequestGenerators<'note'> = {
  note: fixedRequest((may) => may('write', CUSTOM_MACHINE, every)),
};
const CUSTOM_QUERIES: RequestGenerators<'read'> = {
  read: fixedRequest((may) => may('read', CUSTOM_MACHINE, every)),
};
const MACHINES_QUERIES: RequestGenerators<'records' | 'dry-run'> = {
  records: fixedRequest((may) => may('read', CUSTOM_MACHINE, every), { machine: CUSTOM_MACHINE }),
  'dry-run': (draw) => {
    const kind = draw.random.pick(DRY_RUN_COMMANDS);
    const { machine, body, need } = drawRequest(draw, kind);
    const isForReaders = BUILT_IN_REQUESTS.get(machine)?.readersMayDryRun?.includes(kind.kind) === true;
    return {
      body: { commands: [{ machine, body }] },
      need: (may) => need((verb, ...keys) => may(verb, ...keys) || (isForReaders && may('read', ...keys))),
    };
  },
};

/** Request generators for each state machine, except for transactions. */
const MACHINES: Readonly<
  Record<string, readonly [commands: RequestGenerators<string>, queries: RequestGenerators<string>]>
> = {
  kv: [KV_COMMANDS, KV_QUERIES],
  'kvorum-alerts': [shared.ALERT_COMMANDS, shared.ALERT_QUERIES],
  'kvorum-auth': [AUTH_COMMANDS, AUTH_QUERIES],
  'kvorum-backup': [shared.BACKUP_COMMANDS, shared.BACKUP_QUERIES],
  [COLLECTIONS]: [COLLECTION_COMMANDS, COLLECTION_QUERIES],
  'kvorum-gateway': [shared.GATEWAY_COMMANDS, shared.GATEWAY_QUERIES],
  'kvorum-hold': [shared.HOLD_COMMANDS, shared.HOLD_QUERIES],
  'kvorum-leader': [shared.LEADER_COMMANDS, shared.LEADER_QUERIES],
  'kvorum-lease': [shared.LEASE_COMMANDS, shared.LEASE_QUERIES],
  'kvorum-lock': [shared.LOCK_COMMANDS, shared.LOCK_QUERIES],
  'kvorum-machines': [{}, MACHINES_QUERIES],
  'kvorum-past': [shared.PAST_COMMANDS, shared.PAST_QUERIES],
  'kvorum-queue': [shared.QUEUE_COMMANDS, shared.QUEUE_QUERIES],
  'kvorum-quota': [shared.QUOTA_COMMANDS, shared.QUOTA_QUERIES],
  'kvorum-secrets': [shared.SECRET_COMMANDS, shared.SECRET_QUERIES],
  'kvorum-spare': [shared.SPARE_COMMANDS, shared.SPARE_QUERIES],
  registry: [shared.REGISTRY_COMMANDS, shared.REGISTRY_QUERIES],
  sessions: [shared.SESSION_COMMANDS, shared.SESSION_QUERIES],
  shop: [SHOP_COMMANDS, SHOP_QUERIES],
  [CUSTOM_MACHINE]: [CUSTOM_COMMANDS, CUSTOM_QUERIES],
};

/** A kind of request to a state machine. */
export interface Kind {
  readonly type: 'command' | 'query';
  readonly machine: string;
  readonly kind: string;
  readonly make: (draw: Draw) => GeneratedRequest;
}

export const KINDS: readonly Kind[] = Object.entries(MACHINES).flatMap(([machine, [commands, queries]]) => [
  ...Object.entries(commands).map(([kind, make]) => ({ type: 'command' as const, machine, kind, make })),
  ...Object.entries(queries).map(([kind, make]) => ({ type: 'query' as const, machine, kind, make })),
]);

export interface DrawnRequest extends GeneratedRequest {
  readonly type: 'command' | 'query';
  readonly machine: string;
}

export function drawRequest(draw: Draw, { type, machine, kind, make }: Kind): DrawnRequest {
  const { body, need } = make(draw);
  return { type, machine, body: { kind, ...body }, need };
}

const NOT_NESTED_MACHINES: readonly string[] = ['kv', 'kvorum-past', 'sessions'];
const NESTED_COMMANDS: readonly Kind[] = KINDS.filter(
  ({ type, machine }) => type === 'command' && !NOT_NESTED_MACHINES.includes(machine),
);
/** Those of `kvorum-auth` have their own test, since reading a role's keys does not allow a dry run on the role. */
const DRY_RUN_COMMANDS: readonly Kind[] = KINDS.filter(
  ({ type, machine }) => type === 'command' && ![CUSTOM_MACHINE, 'sessions', 'kvorum-auth'].includes(machine),
);
const READS: readonly Kind[] = KINDS.filter(
  ({ machine, kind }) => machine === 'kv' && /^(get|range)$/.test(kind),
);

/** A transaction requires the permissions of all its operations, including those in a branch that is not taken. */
export function drawTxn(draw: Draw): DrawnRequest {
  const isQuery = draw.chance(0.3);
  const { body, need } = drawBranches(draw, isQuery, 1);
  return { type: isQuery ? 'query' : 'command', machine: 'kvorum-txn', body, need };
}

function drawBranches(draw: Draw, isQuery: boolean, depth: number): GeneratedRequest {
  const needs: Need[] = [];
  const take = ({ body, need }: GeneratedRequest): object => {
    needs.push(need);
    return body;
  };
  const several = (make: () => GeneratedRequest, max: number): readonly object[] =>
    Array.from({ length: draw.random.integer(0, max) }, () => take(make()));
  const compare = several(() => drawComparison(draw), 1);
  const operation = (): GeneratedRequest => drawOperation(draw, isQuery, depth);
  // Two writes to the same key are rejected, so a branch has at most one command.
  const [success, failure] = [several(operation, 1), several(operation, 1)];
  return {
    body: { kind: 'txn', compare, success, failure },
    need: (may) => needs.every((need) => need(may)),
  };
}

function drawOperation(draw: Draw, isQuery: boolean, depth: number): GeneratedRequest {
  if (depth < 4 && draw.chance(0.4)) return drawBranches(draw, isQuery, depth + 1);
  if (isQuery || draw.chance(0.3)) {
    const { body, need } = drawRequest(draw, draw.pick(READS));
    const { revision: _, ...present } = body as { readonly revision?: number };
    return { body: isQuery ? body : present, need };
  }
  if (draw.chance(0.5))
    return drawRequest(
      draw,
      draw.pick(KINDS.filter(({ machine, type }) => machine === 'kv' && type === 'command')),
    );
  const { machine, body, need } = drawRequest(draw, draw.pick(NESTED_COMMANDS));
  return { body: { kind: 'command', machine, body }, need };
}

/** A comparison reveals information about the keys it names. */
function drawComparison(draw: Draw): GeneratedRequest {
  if (draw.chance(0.15)) return documentsComparison(draw);
  const key = draw.key();
  if (draw.chance(0.2)) {
    return {
      body: { target: 'fence', lock: key, token: 1 },
      need: (may) => may('write', 'kvorum-lock', only(key)),
    };
  }
  const { selection, keys } = kvWatch(draw);
  const wanted = selection as { readonly key: string; readonly prefix: boolean; readonly to?: string };
  const need: Need = (may) => may('read', 'kv', keys);
  if (wanted.prefix) return { body: { prefix: wanted.key, target: 'count', is: '>', than: 1 }, need };
  const { key: from, to } = wanted;
  if (to !== undefined)
    return { body: { from, ...(to !== '' && { to }), target: 'value', is: '=', than: VALUE }, need };
  return {
    body: { key, target: draw.pick(['version', 'modRevision', 'createRevision']), is: '=', than: 0 },
    need: (may) => may('read', 'kv', only(key)),
  };
}

interface DrawnWatch {
  readonly machine: string;
  readonly selection: object;
  readonly need: Need;
}

/** A watch requires permission for everything it could return. */
export function drawWatch(draw: Draw): DrawnWatch {
  if (draw.chance(0.2)) return { machine: COLLECTIONS, ...collectionWatch(draw) };
  const machine = draw.pick(['kv', 'kv', 'kv', 'kvorum-lock', 'kvorum-queue', 'registry', 'shop', 'others']);
  const all: Need = (may) => may('read', machine, every);
  const isWhole = draw.chance(0.2);
  const anything = { key: '', prefix: true };
  switch (machine) {
    case 'kv': {
      const { selection, keys } = kvWatch(draw);
      return { machine, selection, need: (may) => may('read', 'kv', keys) };
    }
    case 'kvorum-lock':
    case 'kvorum-queue': {
      if (isWhole) return { machine, selection: anything, need: all };
      const name = draw.key();
      // The event keys of a lock or queue are its name prefixed with one letter.
      const selection = {
        key: `${machine === 'kvorum-lock' ? 'n' : draw.pick(['r', 's'])}${name}`,
        prefix: false,
      };
      return { machine, selection, need: (may) => may('read', machine, only(name)) };
    }
    case 'registry': {
      const service = draw.pick(SERVICES);
      const selection = isWhole
        ? { key: service, prefix: true }
        : draw.pick([
            { key: `${service}/`, prefix: true },
            { key: `${service}/1`, prefix: false },
          ]);
      return { machine, selection, need: isWhole ? all : (may) => may('read', machine, only(service)) };
    }
    case 'shop': {
      const part = draw.pick(SHOP_PARTS.filter((each) => /^(users|sessions|products|orders)$/.test(each)));
      const selection = isWhole
        ? anything
        : { key: `${part.slice(0, -1)}/${draw.pick(['', '1'])}`, prefix: true };
      return { machine, selection, need: isWhole ? all : (may) => may('read', machine, only(part)) };
    }
    default:
      return watchOfOthers(draw, anything);
  }
}

function watchOfOthers(draw: Draw, selection: object): DrawnWatch {
  const machine = draw.pick(['kvorum-auth', 'kvorum-gateway', CUSTOM_MACHINE]);
  const needs: Readonly<Record<string, Need>> = {
    'kvorum-auth': (may) => may('read', 'cluster', only('kvorum-auth')),
    'kvorum-gateway': (may) => may('read', machine, only('settings')),
    [CUSTOM_MACHINE]: (may) => may('read', machine, every),
  };
  return { machine, selection, need: needs[machine] ?? (() => false) };
}
