import type { Profiler } from 'node:inspector';
import { expect, test } from 'vitest';
import { busyTree, durationUs, type Frame, sourceLocationOf, weigh } from '../../bench/flame/cpu-profile.ts';
import { flameGraph } from '../../bench/flame/flame-graph.ts';
import { weightsTable } from '../../bench/flame/weights-table.ts';

const ROOT = new URL('../../src', import.meta.url).href;

/** Profile in which `turn` calls `apply`, which calls itself. The thread is idle for 3 of 10 ms. */
const PROFILE: Profiler.Profile = {
  startTime: 0,
  endTime: 10_000,
  nodes: [
    node(1, '(root)', '', [2, 3, 6]),
    node(2, '(idle)', ''),
    node(3, 'turn', `${ROOT}/core/replica/replica.ts`, [4]),
    node(4, 'apply', `${ROOT}/core/machine/root.ts`, [5]),
    node(5, 'apply', `${ROOT}/core/machine/root.ts`),
    // V8 lists a function again after recompiling it.
    node(6, 'turn', `${ROOT}/core/replica/replica.ts`),
  ],
  samples: [2, 3, 4, 5, 6],
  timeDeltas: [3_000, 1_000, 2_000, 1_000, 3_000],
};

function node(id: number, functionName: string, url: string, children: number[] = []): Profiler.ProfileNode {
  return { id, callFrame: { functionName, scriptId: '1', url, lineNumber: 6, columnNumber: 0 }, children };
}

function byName({ name }: Frame): string {
  return name;
}

test('idle time is excluded, and a function that V8 lists twice is counted once', () => {
  const tree = busyTree(PROFILE);
  expect(tree.totalUs).toBe(7_000);
  expect(durationUs(PROFILE)).toBe(10_000);
  expect(tree.children).toMatchObject([
    { name: 'turn', location: 'src/core/replica/replica.ts:7', totalUs: 7_000, selfUs: 4_000 },
  ]);
});

test('the time of a recursive function is counted once', () => {
  expect(weigh(busyTree(PROFILE), byName)).toEqual([
    { name: 'turn', selfUs: 4_000, totalUs: 7_000 },
    { name: 'apply', selfUs: 3_000, totalUs: 3_000 },
  ]);
});

test.each([
  ['onread', 'node:internal/stream_base_commons', 'node:internal/stream_base_commons', 'node'],
  ['send', 'file:///x/node_modules/ws/lib/sender.js', 'npm ws', 'npm ws'],
  ['put', 'file:///x/node_modules/@scope/store/index.js', 'npm @scope/store', 'npm @scope/store'],
  ['writev', '', 'writev', 'native'],
  ['(garbage collector)', '', '(garbage collector)', '(garbage collector)'],
  ['main', new URL('../../cli/node.ts', import.meta.url).href, 'cli/node.ts:8', 'cli'],
])('function %s of %j is shown at %s, in directory %s', (name, url, location, directory) => {
  expect(sourceLocationOf(name, url, 7)).toEqual({ name, location, directory });
});

test('a flame graph shows the functions and their times', () => {
  const svg = flameGraph('leader <1>', busyTree(PROFILE));
  expect(svg).toContain('leader &lt;1&gt;');
  expect(svg).toContain('apply\nsrc/core/machine/root.ts:7\n42.9 % of the busy time, 28.6 % self time');
});

test('the table lists the most expensive functions, files and directories', () => {
  const table = weightsTable('leader', PROFILE);
  expect(table).toContain('busy 70 % of 0.0 s');
  expect(table).toMatch(/57\.1 % +100\.0 % +turn {2}src\/core\/replica\/replica\.ts:7$/m);
  expect(table).toMatch(/42\.9 % +42\.9 % +src\/core\/machine\/root\.ts$/m);
  expect(table).toMatch(/42\.9 % +42\.9 % +src\/core\/machine$/m);
});
