/** Names what a request does, and to which data. It runs no code of a custom state machine. */

import { BatchReader } from '../../core/machine/root/batch/batch-requests.ts';
import { isGetBatch } from '../../core/machine/root/batch/get-batch-requests.ts';
import { isBatch, isBuiltIn } from '../../core/machine/root/built-in-requests.ts';
import { kindOf } from '../../core/machine/root/time-limit/time-limit.ts';
import { TXN, type Txn } from '../../core/machine/root/txn/txn-requests.ts';
import { KV } from '../../core/machine/store/keys/kv-types.ts';
import type { MeteredRequest } from '../../core/replica/shared/cost-meter.ts';
import { prefixOfLevels } from '../../lib/base/key-levels.ts';
import type { WatchTarget } from '../../lib/base/key-selection.ts';
import { PREFIX_DEPTH_MAX } from '../../lib/metrics/node-costs.ts';

/** Maximum length of a sample's prefix, in bytes. */
const PREFIX_BYTES_MAX = 200;

export interface Activity {
  /** Such as `kv put`. */
  readonly kind: string;
  /** The first levels of a key, as a binary string. It never has the last level, which is often a token or an ID. */
  readonly keyPrefix?: string | undefined;
  /** The name of a collection, a queue or a service. */
  readonly resource?: string | undefined;
}

/** Describes a batch or a transaction by one of its items, chosen at random, so that each prefix gets its share. */
export function describeRequest({ machine, body }: MeteredRequest): Activity {
  if (isBatch(machine, body)) {
    const reader = new BatchReader(body);
    for (let left = Math.floor(Math.random() * body.count); left >= 0; left--) reader.next();
    return describeRequest({ machine, body: reader.item });
  }
  if (isGetBatch(machine, body)) {
    const key = body.keys[Math.floor(Math.random() * body.keys.length)];
    return describeRequest({ machine, body: { kind: 'get', key } });
  }
  const kind = nameRequest(machine, body);
  if (!isBuiltIn(machine)) return { kind };
  if (machine === TXN) return { ...describePart(body as Partial<Txn>), kind };
  const fields = Object(body) as Readonly<Record<string, unknown>>;
  const text = (...names: readonly string[]): string | undefined =>
    names.map((name) => fields[name]).find((value) => typeof value === 'string');
  if (machine !== KV) return { kind, resource: text('collection', 'queue', 'service') };
  return { kind, keyPrefix: prefixOf(text('key', 'from', 'prefix') ?? '') };
}

/** Returns the state machine and the kind of a request, without any of its data. */
export function nameRequest(machine: string, body: unknown): string {
  const kind = kindOf(body);
  const isSorted = machine === KV && Reflect.get(Object(body), 'sortBy') !== undefined;
  const name = nameMachine(machine);
  return kind === name ? kind : `${name} ${isSorted ? 'sorted ' : ''}${kind}`.trimEnd();
}

export function describeWatch(activity: string, { machine, key }: WatchTarget): Activity {
  return {
    kind: `${nameMachine(machine)} ${activity}`,
    keyPrefix: machine === KV ? prefixOf(key) : undefined,
  };
}

function nameMachine(machine: string): string {
  return machine.replace(/^kvorum-/, '');
}

function describePart({ puts, success = [] }: Partial<Txn>): Activity | undefined {
  if (puts !== undefined) return describeRequest({ machine: KV, body: puts });
  const part = success[Math.floor(Math.random() * success.length)];
  if (part?.kind === 'txn') return describePart(part);
  return part && describeRequest(part.kind === 'command' ? part : { machine: KV, body: part });
}

function prefixOf(key: string): string | undefined {
  return prefixOfLevels(key.slice(0, PREFIX_BYTES_MAX), PREFIX_DEPTH_MAX) || undefined;
}
