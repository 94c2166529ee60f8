import { expect, test } from 'vitest';
import type { Command } from '../../../../src/core/machine/framework/command.ts';
import { applyAndUndo } from '../../../../src/core/machine/root/apply-and-undo.ts';
import { type DryRunQuery, MACHINES } from '../../../../src/core/machine/root/versions/machines-requests.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { Draw } from '../../../stress/permissions/draw.ts';
import { drawRequest, drawTxn, KINDS } from '../../../stress/permissions/requests.ts';
import { createWorld, CUSTOM_MACHINE } from '../../../stress/permissions/world.ts';
import { cases } from '../../../support/cases.ts';
import type { Store } from '../store.ts';

const SEED = Number(process.env['SEED']);
const COMMANDS = KINDS.filter(({ type }) => type === 'command');

function recordsOf({ tree }: Store): string {
  return Buffer.from(msgpackCodec.encode([...tree.range('', undefined)])).toString('latin1');
}

test('a dry run of any commands changes no record, and has the outcomes of the real ones', () => {
  const random = new SeededRandom(SEED);
  const { store, content } = createWorld(random);
  store.run('kvorum-quota', { kind: 'limit-keys', prefix: '', keysMax: 12 });
  const draw = new Draw(random, content, 'anonymous');
  let compared = 0;
  for (let round = 0; round < cases(900); round++) {
    const commands = [1, 2, 3]
      .map(() => (random.chance(0.1) ? drawTxn(draw) : drawRequest(draw, random.pick(COMMANDS))))
      // With authentication, the real commands would be denied.
      .filter(({ body }) => !JSON.stringify(body).includes('set-mode'))
      // Only the leader draws the ID of a lease.
      .filter(({ body }) => !/"kind":"grant"(?![^}]*"(id|role)")/.test(JSON.stringify(body)))
      .map(({ machine, body }) => ({ machine, body }));
    const parsed = store.root.parseQuery(MACHINES, { kind: 'dry-run', commands });
    if (parsed.kind !== 'parsed') continue;
    const logged = (parsed.value as DryRunQuery).commands.map((each): Command => ({
      ...each,

      session: undefined,
    }));
    // Deadlines that are due would otherwise expire only before the real commands.
    store.tick();
    const before = recordsOf(store);
    const context = { builtIn: store.root.builtIn, random, term: 1, wallMs: store.aheadMs + store.timeMs };
    const outcomes = applyAndUndo(logged, store.tree, context);
    expect([commands, recordsOf(store) === before]).toEqual([commands, true]);
    for (const [at, outcome] of outcomes.entries()) {
      const { machine, body } = commands[at]!;
      expect([commands[at], kindOf(outcome)]).toEqual([commands[at], kindOf(store.outcome(machine, body))]);
      compared++;
    }
  }
  expect(compared).toBeGreaterThan(cases(900));
});

test('a dry run refuses custom commands, also within a transaction', () => {
  const { store } = createWorld(new SeededRandom(1));
  const custom = { machine: CUSTOM_MACHINE, body: { kind: 'note' } };
  const txn = { machine: 'kvorum-txn', body: { kind: 'txn', success: [{ kind: 'command', ...custom }] } };
  expect(store.root.parseCommand(txn.machine, txn.body).kind).toBe('parsed');
  for (const command of [custom, txn])
    expect(store.root.parseQuery(MACHINES, { kind: 'dry-run', commands: [command] }).kind).toBe('malformed');
});

/** IDs are left out, since a real command takes a log index even if it has no effect. */
function kindOf(outcome: {
  readonly kind: string;
  readonly result?: unknown;
  readonly code?: string;
}): unknown {
  const { kind, reason } = (outcome.result ?? {}) as { readonly kind?: string; readonly reason?: string };
  return [outcome.kind, outcome.code, kind, reason];
}
