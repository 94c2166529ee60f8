/** The only path of a write: one transaction, which also reads and writes the record of its `Idempotency-Key`. */

import { createHash, hash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { Fieldset } from '../../../client/collection/plain-objects.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { Transaction } from '../../../client/txn/transact.ts';
import { INTERNAL_KEY_PREFIX } from '../../../core/machine/store/keys/kv-limits.ts';
import { invalidFieldsProblem } from '../../shared/input-validator.ts';
import { pointerTo } from '../../shared/json-pointer.ts';
import { type FieldError, Problem } from '../../shared/problem.ts';
import { toApiProblem } from '../api-problem.ts';
import type { ApiCall } from '../api-route.ts';
import type { ApiOperation, Attempt } from './operation.ts';

/** Time in ms after which a transaction lets other requests run. Operations on known documents never wait for I/O. */
const TURN_MS = 10;

/** A validated operation of a request. */
export interface Step {
  readonly operation: ApiOperation;
  readonly fields: Fieldset;
}

/** The operations of a request. */
export interface Plan {
  /** Each validates its operation. It is called at most once, and not for a replay. */
  readonly steps: readonly (() => Step)[];
  /** Returns where in the request a field of an operation is. */
  readonly locate: (pointer: string, position: number) => Omit<FieldError, 'detail'>;
}

export interface Committed {
  readonly results: readonly Fieldset[];
  /** Undefined if nothing was written. */
  readonly revision: number | undefined;
  readonly isReplay: boolean;
}

interface CountedAttempt extends Attempt {
  /** The number of the transaction's operations after each step, which shows whose operation was refused. */
  readonly counts: number[];
}

interface RecordAddress {
  readonly key: string;
  /** Hash of the request. */
  readonly fingerprint: string;
}

/** Applies all operations or none, and at most once for each `Idempotency-Key`. @throws Problem, StoreError */
export async function commit(api: ApiCall, plan: Plan): Promise<Committed> {
  const { client, definitions, call, limits } = api;
  const record = recordAddressOf(api);
  const steps: Step[] = [];
  let last: CountedAttempt | undefined;
  const attempt = async (tx: Transaction): Promise<Committed> => {
    last = { tx, client, definitions, call, bytesLeft: limits.readBytesMax, started: [], counts: [] };
    const entry = record && (await tx.get(record.key));
    if (record && entry) return replay(record, entry);
    const results = await runSteps(last, plan, steps);
    if (record)
      tx.put(record.key, `${record.fingerprint} ${JSON.stringify(results)}`, { ttlMs: limits.idempotencyMs });
    return { results, revision: undefined, isReplay: false };
  };
  try {
    const done = await client.transact(attempt, call);
    return done.isReplay ? done : { ...done, revision: last?.tx.revision };
  } catch (error) {
    const { refusedAt = Infinity } = last?.tx.operations ?? {};
    const at = last?.counts.findIndex((count) => count > refusedAt) ?? -1;
    const problem =
      at === -1 ? toApiProblem(error, { changes: true }) : stepProblem(error, plan, at, steps[at]);
    // A concurrent attempt with the same key may have caused this refusal.
    const entry = record && problem.status < 500 && (await client.kv.get(record.key, call));
    if (record && entry) return replay(record, entry);
    throw problem;
  }
}

/** @param steps - those that an earlier attempt has validated */
async function runSteps(attempt: CountedAttempt, plan: Plan, steps: Step[]): Promise<readonly Fieldset[]> {
  const results: Fieldset[] = [];
  let yieldedMs = performance.now();
  for (const [at, read] of plan.steps.entries()) {
    if (at > 0 && performance.now() - yieldedMs > TURN_MS) {
      await setImmediate();
      yieldedMs = performance.now();
    }
    try {
      const { operation, fields } = (steps[at] ??= read());
      results.push((await operation.run(attempt, fields)) ?? {});
      attempt.counts.push(attempt.tx.operations.count);
    } catch (error) {
      throw stepProblem(error, plan, at, steps[at]);
    }
  }
  return results;
}

function stepProblem(error: unknown, plan: Plan, at: number, step: Step | undefined): Problem {
  const locate = (path: readonly PropertyKey[]): string =>
    pointerTo(step?.operation.locate?.(path, step.fields) ?? []);
  const problem = toApiProblem(error, { changes: false, locate }).with({ operation: at });
  if (problem.code !== 'invalid') return problem;
  const { errors: own = [{ pointer: '', detail: problem.message }] } = problem.details;
  const errors = own.map(({ pointer, detail }) => ({ ...plan.locate(pointer, at), detail }));
  // The message of a problem names its fields, which have moved.
  return (error instanceof Problem ? invalidFieldsProblem(errors) : problem).with({
    ...problem.details,
    errors,
  });
}

/** Records belong to the user, not to the token, so that a retry survives the token's rotation. */
function recordAddressOf({
  user,
  request: { method, url, headers },
  bytes,
}: ApiCall): RecordAddress | undefined {
  const key = headers['idempotency-key'];
  if (typeof key !== 'string') return undefined;
  const head = JSON.stringify([method, url, headers['if-match'], headers['if-none-match']]);
  return {
    key: `${INTERNAL_KEY_PREFIX}api/${user}/${hash('sha256', key, 'base64url')}`,
    fingerprint: createHash('sha256').update(head).update(bytes).digest('base64url'),
  };
}

function replay({ fingerprint }: RecordAddress, entry: KeyValue): Committed {
  const text = entry.text();
  if (!text.startsWith(fingerprint))
    throw new Problem(
      'key-reused',
      'an earlier request with this key had another method, URL, condition or body',
    );
  return { results: JSON.parse(text.slice(fingerprint.length)), revision: entry.modRevision, isReplay: true };
}
