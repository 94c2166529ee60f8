import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { idempotencyBytes } from '../../../../../src/core/machine/store/keys/idempotency-bytes.ts';
import {
  expiringKeyBytes,
  IDEMPOTENCY_KEY_PREFIX,
} from '../../../../../src/core/machine/store/keys/kv-limits.ts';
import { getKv } from '../../../../../src/core/machine/store/keys/kv-records.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

const RECORDS = ['ann/1', 'ann/2', 'bob/1'].map((name) => `${IDEMPOTENCY_KEY_PREFIX}${name}`);
const key = fc.constantFrom(...RECORDS, 'kvorum/api', 'other');
const ttlMs = fc.integer({ min: 1, max: 100 });
const value = fc.uint8Array({ maxLength: 50 });
const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('put'), key, value, ttlMs }) },
  fc.record({ kind: fc.constant('put'), key, value }),
  fc.record({ kind: fc.constant('touch'), key, ttlMs }),
  fc.record({ kind: fc.constant('delete'), key }),
  fc.constant({ kind: 'delete-prefix', prefix: `${IDEMPOTENCY_KEY_PREFIX}ann/` }),
  ttlMs,
);

/** Applies a command, or lets a time in ms pass. */
function apply(store: Store, command: object | number): void {
  if (typeof command === 'object') return void store.run('kv', { ...command });
  store.timeMs += command;
  store.tick();
}

test('the size of the idempotency records covers those that were written since the switch, and returns to 0', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 5 }), fc.array(step, { maxLength: 30 }), (earlier, later) => {
      const store = new Store(builtInMachines());
      store.tick({ raiseTo: SINCE.idempotencyBudget - 1 });
      for (const command of earlier) apply(store, command);
      expect(idempotencyBytes(store.tree)).toBe(0);
      store.upgrade();
      const counted = new Set<string>();
      for (const command of later) {
        apply(store, command);
        if (typeof command === 'object' && command.kind === 'put' && 'ttlMs' in command)
          counted.add(command.key);
        else if (typeof command === 'object' && command.kind === 'put') counted.delete(command.key);
        const sum = (names: readonly string[]): number =>
          names.reduce((bytes, name) => {
            const record = getKv(store.tree.space('kv'), name);
            return bytes + (record?.life === undefined ? 0 : expiringKeyBytes(name, record.value));
          }, 0);
        // A record from before the switch, or one that got its TTL later, need not count.
        expect(idempotencyBytes(store.tree)).toBeGreaterThanOrEqual(
          sum(RECORDS.filter((name) => counted.has(name))),
        );
        expect(idempotencyBytes(store.tree)).toBeLessThanOrEqual(sum(RECORDS));
      }
      apply(store, 101);
      expect(idempotencyBytes(store.tree)).toBe(0);
    }),
  );
});
