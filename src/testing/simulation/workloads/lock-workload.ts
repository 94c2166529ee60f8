import type { KvQueryResult } from '../../../core/machine/store/keys/kv-types.ts';
import {
  HOLDERS_MAX,
  type LockAcquire,
  type LockResult,
} from '../../../core/machine/store/lock/lock-requests.ts';
import type { Random } from '../../../lib/base/random.ts';
import { checkLockHistory } from '../checkers/lock-history.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { awkwardKey } from './awkward-text.ts';
import type { FinishedRun, Submit, Workload } from './workload.ts';

const LEASES: readonly string[] = ['\0lease-1', '\0lease-2', '\0lease-3'];
/** Key of the counter, which only the holder of the lock named `a` may change. */
const GUARDED = 'guarded';
/** Maximum number of times that a waiting client polls for the lock. */
const POLLS_MAX = 4;

/**
 * Clients that increment a counter under a distributed lock: each client reads the number, then writes the next one
 * with a fencing token. The client's lease may expire in between, because the client is slow or its node is paused.
 * No increment may be lost.
 */
export class LockWorkload implements Workload {
  readonly name = 'lock';
  #requests = 0;

  next(random: Random, submit: Submit): void {
    const lease = random.pick(LEASES);
    const choice = random.integer(1, 10);
    if (choice <= 2) {
      const body = { kind: 'grant', ttlMs: random.integer(200, 4_000), id: lease };
      submit({ kind: 'command', machine: 'kvorum-lease', body });
    } else if (choice <= 4) {
      const ids = random.chance(0.5) ? [lease] : LEASES;
      submit({ kind: 'command', machine: 'kvorum-lease', body: { kind: 'keep-alive', ids } });
    } else if (choice === 5 && random.chance(0.3)) {
      submit({ kind: 'command', machine: 'kvorum-lease', body: { kind: 'revoke', id: lease } });
    } else if (choice <= 8) this.#lock(random, submit, this.#request(lease, 'a', 1));
    else
      this.#lock(random, submit, this.#request(lease, awkwardKey('b', 5), random.pick([1, 2, HOLDERS_MAX])));
  }

  check({ reference }: FinishedRun): void {
    checkLockHistory(reference);
    checkCount(reference);
  }

  #request(lease: string, name: string, holders: number): LockAcquire {
    return { kind: 'acquire', name, lease, request: ++this.#requests, holders };
  }

  #lock(random: Random, submit: Submit, body: LockAcquire, polls = 1): void {
    submit({ kind: 'command', machine: 'kvorum-lock', body }, (response) => {
      if (response.kind !== 'ok') return;
      const result = response.result as LockResult;
      if (result.kind === 'waiting' && polls < POLLS_MAX) this.#lock(random, submit, body, polls + 1);
      else if (result.kind === 'held' && body.name === 'a') this.#count(random, submit, result.token);
      else if ('token' in result && random.chance(0.8)) release(submit, body.name, result.token);
    });
  }

  #count(random: Random, submit: Submit, token: number): void {
    const query = { kind: 'get', key: GUARDED };
    submit({ kind: 'query', machine: 'kv', body: query, consistency: 'linearizable' }, (response) => {
      if (response.kind !== 'ok') return;
      const { entry } = response.result as KvQueryResult & { readonly kind: 'get' };
      const value = new TextEncoder().encode(String(entry === undefined ? 1 : numberIn(entry.value) + 1));
      const body = { kind: 'put', key: GUARDED, value, fence: { lock: 'a', token } };
      submit({ kind: 'command', machine: 'kv', body }, () => {
        // Sometimes skips the release, so that the lock passes to the next client only when the lease expires.
        if (random.chance(0.8)) release(submit, 'a', token);
      });
    });
  }
}

function release(submit: Submit, name: string, token: number): void {
  submit({ kind: 'command', machine: 'kvorum-lock', body: { kind: 'release', name, token } });
}

/** Checks that each write that took effect incremented the counter by exactly one. */
function checkCount({ entries }: Pick<CommittedHistory, 'entries'>): void {
  let count = 0;
  for (const { index, logged, outcome, effective } of entries.values()) {
    if (logged.machine !== 'kv' || !effective) continue;
    const { key, value } = logged.body as { readonly key?: string; readonly value?: Uint8Array };
    if (key !== GUARDED || value === undefined) continue;
    if (outcome.kind !== 'applied' || (outcome.result as { readonly kind: string }).kind !== 'put') continue;
    const next = numberIn(value);
    claim(next === count + 1, 'no lost update', () => `entry ${index} wrote ${next} after ${count}`);
    count = next;
  }
}

function numberIn(value: Uint8Array): number {
  return Number(new TextDecoder().decode(value));
}
