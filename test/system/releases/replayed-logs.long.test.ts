/** The current code must apply the previous release's logs as that release did, or replicas diverge during an upgrade. */

import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { build } from 'rolldown';
import { beforeAll, expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { awkwardTexts } from '../../support/awkward-texts.ts';
import { cases } from '../../support/cases.ts';
import { RELEASES } from './releases.ts';
import * as current from './replay-parts.ts';

type Parts = typeof current;
type Subject = ReturnType<Parts['builtInSubject']>;
type World = ReturnType<Parts['buildWorld']>;

const PREVIOUS = RELEASES.at(-1)!;
const SEED = Number(process.env['SEED'] ?? 1);
let previous: Parts;

beforeAll(async () => {
  const root = join(dirname((await builtCommit(PREVIOUS.commit)).library), '../..');
  // The same list of exports, resolved in the previous release's source.
  const input = join(root, 'test/system/releases/replay-parts.ts');
  writeFileSync(input, readFileSync(new URL('replay-parts.ts', import.meta.url)));
  const file = join(root, 'dist/replay-parts.js');
  await build({ input, platform: 'node', external: [/^(level|@node-rs)/], output: { file } });
  previous = (await import(file)) as Parts;
});

/** Applies commands to an empty store. Returns each outcome, and then the size and bytes of the records. */
function replay(
  parts: Parts,
  root: World['root'],
  log: readonly { index: number; term: number; data: Uint8Array }[],
): readonly unknown[] {
  const codec = parts.msgpackCodec;
  const tree = new parts.RecordTree([], { codec, openRecordsMax: 4 });
  const outcomes = log.map(({ index, term, data }) => {
    const outcome = root.apply(tree, parts.decodeToApply(codec, data, tree), { index, term });
    return [index, Buffer.from(codec.encode(outcome)).toString('latin1')];
  });
  const records = Array.from(tree.view().encoded('', codec), ([key, bytes]) => [
    key,
    Buffer.from(bytes).toString('latin1'),
  ]);
  return [...outcomes, tree.bytes, ...records];
}

const logs = (count: number, isWorkflows: boolean) =>
  Array.from({ length: cases(count) }, (_, at) => [at, isWorkflows] as const);

test.each([...logs(30, false), ...logs(12, true)])(
  'log %i of its simulator gives the same results and records; only workflows: %s',
  (at, isWorkflows) => {
    const seed = SEED + at;
    let world: World | undefined;
    const run = previous.runSeed({ seed, seconds: 40 }, (swarm): Subject => {
      const drawn = previous.builtInSubject(swarm, seed);
      const subject = isWorkflows
        ? previous.withDefinedWorkflows({ machines: drawn.machines, workloads: [], invariants: [] })
        : drawn;
      const drive: Subject['drive'] = (driven, random) => {
        world = driven;
        subject.drive?.(driven, random);
      };
      return { ...subject, drive };
    });
    const { swarm, safety } = world!;
    const log = Array.from(
      { length: safety.ledger.lastIndex },
      (_, before) => safety.ledger.at(before + 1)!.entry,
    ).filter(({ kind }) => kind === 'command');
    expect(log.length, `seed ${seed}: ${run.failure?.detail}`).toBeGreaterThan(0);
    // The bank stands for an application's state machine, which an upgrade does not change.
    const bank = previous.builtInSubject(swarm, seed).machines.find(({ name }) => name === 'bank');
    const [before, now] = [previous, current].map((parts) => {
      const subject = parts.builtInSubject(swarm, seed);
      const machines = subject.machines.map((each) => (each.name === 'bank' ? bank! : each));
      return replay(parts, parts.buildWorld(seed, swarm, { ...subject, machines }).root, log);
    });
    expect(now).toEqual(before);
  },
);

/** A state machine whose results and records depend on how texts are read. */
const notes: Subject['machines'][number] = {
  name: 'notes',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  query: () => null,
  apply: (records, command) => {
    const { key, texts } = command as { key: string; texts: string[] };
    const before = records.get<object>(key) ?? {};
    records.put(key, { ...before, ...Object.fromEntries(texts.map((text) => [text, text])) });
    return {
      result: [before, [...records.range('', undefined)]],
      events: [{ kind: 'noted', key, value: texts }],
    };
  },
};

test('texts with byte order marks give the same results and records', async () => {
  const text = fc.tuple(fc.nat(4), awkwardTexts).map(([marks, rest]) => '\ufeff'.repeat(marks) + rest);
  const command = fc.record({ key: fc.constantFrom('a', 'b'), texts: fc.array(text, { maxLength: 2 }) });
  await fc.assert(
    fc.property(fc.array(command, { minLength: 1, maxLength: 40 }), (commands) => {
      const bodies = [
        ['clock', { raiseTo: PREVIOUS.protocol }],
        ['sessions', { kind: 'open', ttlMs: 60_000 }],
        ...commands.flatMap((body, at) => [['notes', body], ...(at % 5 === 0 ? [['clock', null]] : [])]),
      ] as [string, unknown][];
      const log = bodies.map(([machine, body], at) => {
        const session = machine === 'notes' ? { id: 2, sequence: at, ackedBelow: at } : undefined;
        const data = current.encodeLogged(current.msgpackCodec, {
          machine,
          body,
          session,
          timeMs: at,
          wallMs: at,
        });
        return { index: at + 1, term: 1, data };
      });
      const [before, now] = [previous, current].map((parts) => replay(parts, parts.createRoot([notes]), log));
      expect(before).toContainEqual([expect.stringMatching(/^notes\//), expect.anything()]);
      expect(now).toEqual(before);
    }),
  );
});
