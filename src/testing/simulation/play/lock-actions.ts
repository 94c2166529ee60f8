import type { KvResult } from '../../../core/machine/store/keys/kv-types.ts';
import type { LeaseResult } from '../../../core/machine/store/keys/lease-requests.ts';
import type { LockQueryResult, LockResult } from '../../../core/machine/store/lock/lock-requests.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SimulatedCall } from '../calls.ts';
import { keyOf, nodeOf, refuse } from './action-arguments.ts';
import type { Stage } from './stage.ts';

const LEASE_MS = 30_000;
const LOCKS = 'kvorum-lock';

type ActionHandler = (stage: Stage, args: readonly string[]) => void;

/** Requests a lock under a lease that the client never renews, as if its process were paused from now on. */
export const lock: ActionHandler = (stage, [word, name]) => {
  const { id } = nodeOf(stage, word);
  const key = keyOf(name);
  const { calls } = stage;
  const lease = `hand-${String(calls.all.length + 1).padStart(3, '0')}`;
  const requests: readonly SimulatedCall[] = [
    { kind: 'command', machine: 'kvorum-lease', body: { kind: 'grant', ttlMs: LEASE_MS, id: lease } },
    {
      kind: 'command',
      machine: LOCKS,
      body: { kind: 'acquire', name: key, lease, request: 1, holders: 1 },
    },
    { kind: 'query', machine: LOCKS, body: { kind: 'requests', lease }, consistency: 'linearizable' },
  ];
  calls.make(id, `lock ${name}`, requests, (response) => {
    const result = response.result as
      | LeaseResult
      | LockResult
      | (LockQueryResult & { readonly kind: 'requests' });
    if (result.kind === 'refused') return `refused: ${result.reason}`;
    if (result.kind === 'requests' && result.requests.length === 0) return 'expired before it was acquired';
    if ('token' in result) calls.tokens.set(tokenName(id, key), result.token);
    const isHeld =
      result.kind === 'held' || (result.kind === 'requests' && result.requests.some((each) => each.isHeld));
    return isHeld ? `held, token ${calls.tokens.get(tokenName(id, key))}` : undefined;
  });
};

export const unlock: ActionHandler = (stage, [word, name]) => {
  const { id } = nodeOf(stage, word);
  const token = tokenOf(stage, id, keyOf(name));
  const body = { kind: 'release', name: keyOf(name), token };
  stage.calls.make(id, `unlock ${name}`, [{ kind: 'command', machine: LOCKS, body }], ({ result }) =>
    (result as LockResult & { readonly kind: 'released' }).existed
      ? 'released'
      : 'already expired or released',
  );
};

/** Writes a key with a lock's fencing token. The cluster rejects the write if the lock is no longer held with it. */
export const guard: ActionHandler = (stage, [word, name, key, ...value]) => {
  const { id } = nodeOf(stage, word);
  const fence = { lock: keyOf(name), token: tokenOf(stage, id, keyOf(name)) };
  const text = value.join(' ');
  const body = { kind: 'put', key: keyOf(key), value: new TextEncoder().encode(text), fence };
  const call = { kind: 'command', machine: 'kv', body } as const;
  stage.calls.make(id, `guard ${name} ${key} ${text}`, [call], ({ result, revision }) =>
    (result as KvResult).kind === 'refused'
      ? 'refused: the lock is no longer held'
      : `stored, revision ${revision}`,
  );
};

function tokenOf({ calls }: Stage, node: NodeId, name: string): number {
  return calls.tokens.get(tokenName(node, name)) ?? refuse(`the client of node ${node} has no such lock`);
}

function tokenName(node: NodeId, name: string): string {
  return `${node} ${name}`;
}
