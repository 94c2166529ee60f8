/** A state with values on disk, on a real disk. */

import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import { OpenQuery } from '../../../src/core/machine/root/execute-query.ts';
import { UnreadableValueError } from '../../../src/core/records/cold-values.ts';
import type { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { ReadRecords } from '../../../src/core/records/records.ts';
import { sizeOf } from '../../../src/core/records/size-of.ts';
import { StagedState } from '../../../src/core/replica/snapshots/staged-state.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { ExtentTable } from '../../../src/node/storage/state/cold/extent-table.ts';
import { COLD_VALUE_LIMITS } from '../../../src/node/storage/state/cold/values-on-disk.ts';
import { LevelState, type LevelStateOptions } from '../../../src/node/storage/state/level-state.ts';
import { StateDatabase } from '../../../src/node/storage/state/state-database.ts';
import { filesHolding, markOf } from '../../support/files-holding.ts';
import { inTemporaryDirectory, temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { PACKING } from './contract/stored-records.ts';

const keyOf = (number: number): string => `kvorum-collection/d${number}`;
const ON = { valuesOnDisk: COLD_VALUE_LIMITS };
const FULL = Object.assign(new Error('full'), { code: 'ENOSPC' });
/** Below the threshold, in the arena, outside it, and in a row of its own. */
const LENGTHS = [100, 600, 20_000, 70_000];

class Node {
  readonly model = new Map<string, unknown>();
  state!: LevelState;
  tree!: RecordTree;
  readonly directory: string;
  #index = 0;

  constructor(directory: string) {
    this.directory = directory;
  }

  async open(options: Partial<LevelStateOptions>): Promise<void> {
    this.state = new LevelState({ directory: this.directory, packing: PACKING, ...options });
    const { tree, setAside } = await this.state.open();
    expect(setAside).toBeUndefined();
    this.tree = tree;
    tree.track();
  }

  put(number: number, length: number, fill = '.'): void {
    const value = [++this.#index, ''.padEnd(length, fill)];
    this.tree.put(keyOf(number), value);
    this.model.set(keyOf(number), value);
  }

  delete(number: number): void {
    this.tree.delete(keyOf(number));
    this.model.delete(keyOf(number));
  }

  async write(): Promise<void> {
    const changes = this.tree.takeForStorage(++this.#index);
    await this.state.write(changes, { index: this.#index, term: 1 });
    changes.close();
  }

  /** Rewrites all generations, and moves the live values out of their files. */
  async collect(): Promise<void> {
    this.state.setPreallocation('none');
    this.tree.ages.adjust({ isLow: true, freeBytes: Infinity, deletedBytesMin: 1 });
    while (this.tree.ages.isCollecting) await this.write();
    while (await this.state.collectGarbage(Infinity));
    await this.state.sync();
  }

  async purge(): Promise<void> {
    await this.write();
    const records = this.tree.takeStored()!;
    await this.state.purge(records, this.#index);
    records.close();
  }

  /** Replaces the state by a snapshot of the same records. */
  async receive(): Promise<void> {
    const staged = new StagedState(PACKING);
    const records = [...this.model.keys()]
      .sort()
      .map((key) => [key, msgpackCodec.encode(this.model.get(key))] as const);
    await this.state.stage(
      staged.replace({ after: '', upTo: undefined, digest: new Uint8Array() }, records)!,
    );
    await this.state.replace({ index: ++this.#index, term: 1 });
    this.tree = staged.tree;
    this.tree.track();
  }

  async restart(isOn: boolean): Promise<void> {
    await this.write();
    await this.state.close();
    await this.open(isOn ? ON : {});
    this.check(isOn);
  }

  /** @param isOffloaded - whether exactly the values above the threshold must be cold */
  check(isOffloaded?: boolean): void {
    expect(new Map(this.tree.range('', undefined))).toEqual(this.model);
    const extras = Array.from(
      this.model.values(),
      (value) => msgpackCodec.encode(value).length - sizeOf(value),
    );
    expect(this.tree.encodedBytes).toBe(
      extras.reduce((sum, extra) => sum + Math.max(0, extra), this.tree.bytes),
    );
    if (isOffloaded === undefined) return;
    const space = this.tree.space('kvorum-collection');
    const sizes = Array.from(space.keys('', undefined), (key) => space.bytesOf(key));
    const bytes = sizes.reduce((sum, size) => sum + (size > 512 ? size : 0), 0);
    expect(this.tree.coldBytes).toBe(isOffloaded ? bytes : 0);
    const lengths = Array.from(this.model.values(), (value) => msgpackCodec.encode(value).length);
    const encodedBytes = lengths.reduce((sum, length) => sum + (length > 512 ? length : 0), 0);
    expect(this.tree.coldEncodedBytes).toBe(isOffloaded ? encodedBytes : 0);
  }
}

async function started(options: Partial<LevelStateOptions> = ON): Promise<Node> {
  const node = new Node(temporaryDirectory());
  await node.open(options);
  onTestFinished(() => node.state.close());
  return node;
}

async function filled(options?: Partial<LevelStateOptions>): Promise<Node> {
  const node = await started(options);
  for (const [number, length] of LENGTHS.entries()) node.put(number, length);
  await node.write();
  return node;
}

function valueFiles({ directory }: Node): readonly string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith('.values')).map((name) => join(directory, name));
}

const key = fc.nat(7);
const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.tuple(fc.constant('put'), key, fc.constantFrom(...LENGTHS), fc.constantFrom('.', 'é')),
  },
  { weight: 4, arbitrary: fc.tuple(fc.constant('write')) },
  fc.tuple(fc.constant('delete'), key),
  fc.tuple(fc.constant('restart'), fc.constantFrom(true, true, false)),
  { weight: 2, arbitrary: fc.tuple(fc.constantFrom('collect', 'collect', 'purge', 'receive')) },
);

test('values stay readable through garbage collection, purges, snapshots and restarts with or without the option', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), (steps) =>
      inTemporaryDirectory(async (directory) => {
        const node = new Node(directory);
        await node.open(ON);
        try {
          for (const [name, ...values] of steps) {
            await Reflect.apply(node[name], node, values);
            if (name !== 'put') node.check();
          }
          await node.restart(true);
        } finally {
          await node.state.close();
        }
      }),
    ),
    { numRuns: 15 },
  );
});

test.each(['write', 'purge', 'receive', 'collect'] as const)(
  'values of all sizes are cold after %s',
  async (name) => {
    const node = await filled();
    node.put(1, 700);
    await node.write();
    await node[name]();
    node.check(true);
  },
);

test('values that were written one by one without the option leave memory with it', async () => {
  const node = await started({});
  for (let number = 0; number < 5; number++) {
    node.put(number, 600);
    await node.write();
  }
  expect(valueFiles(node)).toEqual([]);
  await node.restart(true);
  await node.restart(false);
});

test.each([true, false])(
  'values follow a write that fails on a full disk; stored nevertheless: %s',
  async (isStored) => {
    const node = await filled();
    const { write } = StateDatabase.prototype;
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(StateDatabase.prototype, 'write').mockImplementationOnce(async function (
      this: StateDatabase,
      ...given
    ) {
      if (isStored) await write.apply(this, given);
      throw FULL;
    });
    await node.collect();
    node.check(true);
  },
);

test('a staged deletion that is stored despite a full disk leaves no extent behind', async () => {
  const node = new Node(temporaryDirectory());
  await node.open(ON);
  onTestFinished(() => node.state.close());
  const staged = new StagedState(PACKING);
  const all = { after: '', upTo: undefined, digest: new Uint8Array() };
  await node.state.stage(staged.replace(all, [[keyOf(1), msgpackCodec.encode('.'.repeat(70_000))]])!);
  staged.rewind();
  using update = vi.spyOn(ExtentTable.prototype, 'update');
  using _ = vi.spyOn(StateDatabase.prototype, 'offload').mockRejectedValueOnce(FULL);
  await node.state.stage(staged.replace(all, [])!);
  expect(update).toHaveBeenCalledWith(expect.anything(), expect.stringContaining(keyOf(1)), undefined);
});

test('a purge that fails on a full disk leaves the values where they were', async () => {
  const node = await filled();
  const { sync } = StateDatabase.prototype;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(StateDatabase.prototype, 'sync').mockImplementation(function (this: StateDatabase, checkpoint) {
    return checkpoint.count > 0 ? Promise.reject(FULL) : sync.call(this, checkpoint);
  });
  await node.purge();
  expect(node.state.purgedIndex).toBe(0);
  node.check(true);
});

test('a purge leaves a deleted value in no file, not even an open one', async () => {
  const node = await filled();
  for (const [number, length] of LENGTHS.entries()) node.put(10 + number, length, markOf('q'));
  await node.write();
  node.check(true);
  expect(filesHolding(node.directory, [markOf('q')])).not.toEqual([]);
  for (const number of LENGTHS.keys()) node.delete(10 + number);
  await node.purge();
  node.check(true);
  expect(filesHolding(node.directory, [markOf('q')])).toEqual([]);
  expect(openFilesOf(node).filter((path) => path.endsWith('(deleted)'))).toEqual([]);
});

function openFilesOf({ directory }: Node): readonly string[] {
  return (process.platform === 'linux' ? readdirSync('/proc/self/fd') : []).flatMap((name) => {
    try {
      return [readlinkSync(`/proc/self/fd/${name}`)].filter((path) => path.startsWith(directory));
    } catch {
      return [];
    }
  });
}

test('values in many files take few descriptors', async () => {
  const node = await started();
  for (let number = 0; number < 70; number++) {
    node.put(number, 600);
    await node.restart(true);
  }
  expect(valueFiles(node)).toHaveLength(70);
  expect(openFilesOf(node).filter((path) => path.endsWith('.values')).length).toBeLessThan(50);
});

function damage(node: Node): void {
  for (const path of valueFiles(node))
    writeFileSync(path, readFileSync(path, 'latin1').replace('.....', '..!..'), 'latin1');
}

test('a damaged value is never returned, and is reported', async () => {
  const node = await started({ valuesOnDisk: { ...COLD_VALUE_LIMITS, scrubBytesPerSecond: 1 } });
  node.put(0, 600);
  await node.write();
  const errors: Error[] = [];
  node.state.observe({ prefetched: () => {}, unreadable: (error) => errors.push(error) });
  damage(node);
  expect(() => node.tree.get(keyOf(0))).toThrow(UnreadableValueError);
  expect((await until('the report', () => errors[0])).message).toMatch(/large-1.values is corrupt/);
});

test('the scrubber finds damage in values that are never read', async () => {
  const node = await filled();
  const errors: Error[] = [];
  node.state.observe({ prefetched: () => {}, unreadable: (error) => errors.push(error) });
  damage(node);
  expect((await until('the report', () => errors[0])).message).toMatch(/large-1.values are corrupt/);
});

test('damage that garbage collection finds first is reported like any other', async () => {
  const node = await started({ valuesOnDisk: { ...COLD_VALUE_LIMITS, scrubBytesPerSecond: 1 } });
  for (const number of [0, 1]) node.put(number, 70_000);
  await node.write();
  node.delete(1);
  await node.restart(true);
  damage(node);
  await expect(node.collect()).rejects.toThrow(UnreadableValueError);
});

test('a pass of the scrubber ends although extents are added', () => {
  const extents = new ExtentTable();
  const add = (): void => {
    const number = extents.next();
    extents.add('state', `b${number}`, number, { file: 1, offset: 0, length: 1, crc: 0 });
  };
  for (let count = 0; count < 3; count++) add();
  expect(Array.from(extents.entries(), ([number]) => (add(), number))).toEqual([1, 2, 3]);
});

test('a state that does not fit into memory refuses to switch the option off, and stays intact', async () => {
  const node = await started();
  for (let number = 0; number < 2_000; number++) node.put(number, 2_000);
  await node.write();
  await node.state.close();
  for (let attempt = 0; attempt < 2; attempt++)
    await expect(node.open({ memoryBytesMax: 2_000_000 })).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      advice: expect.stringContaining('--values-on-disk'),
    });
  await node.open({ ...ON, memoryBytesMax: 2_000_000 });
  node.check(true);
  await node.restart(false);
  // Without the option before, too much data only raises the alarm.
  await node.state.close();
  await node.open({ memoryBytesMax: 2_000_000 });
});

test('a view keeps its values through any changes, garbage collection and a purge', async () => {
  const changes = fc.array(
    step.filter(([name]) => !['restart', 'receive', 'purge'].includes(name)),
    { minLength: 10, maxLength: 25 },
  );
  const property = fc.property(fc.tuple(changes, changes), async (rounds) => {
    const node = await filled();
    const views = [];
    for (const steps of rounds) {
      views.push({ view: node.tree.view(), model: new Map(node.model) });
      for (const [name, ...values] of steps) await Reflect.apply(node[name], node, values);
    }
    await node.purge();
    for (const { view, model } of views) {
      expect(new Map(view.range('', undefined))).toEqual(model);
      view.close();
    }
    await node.state.deferredPurge;
    expect(node.state.purgedIndex).toBeGreaterThan(0);
    node.check(true);
  });
  await fc.assert(property, { numRuns: 10 });
});

/** Returns a node that has stored the deletion of a marked value, and a view from before. */
async function viewedBeforeDeletion(pinnedFilesWaitMs: number) {
  const node = await filled({ valuesOnDisk: { ...COLD_VALUE_LIMITS, pinnedFilesWaitMs } });
  node.put(9, 70_000, markOf('q'));
  await node.write();
  const view = node.tree.view();
  node.delete(9);
  await node.write();
  return { node, view, isStored: () => filesHolding(node.directory, [markOf('q')]).length > 0 };
}

test('a purge ends only once the files of a view are gone, and writes continue meanwhile', async () => {
  const { node, view, isStored } = await viewedBeforeDeletion(Infinity);
  await node.purge();
  node.put(1, 700);
  await node.write();
  expect([node.state.purgedIndex, isStored()]).toEqual([0, true]);
  expect(view.get(keyOf(9))).toBeDefined();
  view.close();
  await node.state.deferredPurge;
  expect([node.state.purgedIndex > 0, isStored()]).toEqual([true, false]);
  expect(openFilesOf(node).filter((path) => path.endsWith('(deleted)'))).toEqual([]);
});

test.each(['purge', 'collect', 'receive'] as const)('%s aborts a view that holds it up', async (name) => {
  const { node, view, isStored } = await viewedBeforeDeletion(0);
  const later = node.tree.view();
  await node[name]();
  await node.state.deferredPurge;
  expect([view.isAborted, later.isAborted, isStored()]).toEqual([true, false, false]);
  expect(() => view.get(keyOf(9))).toThrow(expect.objectContaining({ code: 'TOO_BUSY' }));
  node.check(true);
});

test('a long query whose view is aborted may be retried', async () => {
  const node = await started();
  node.put(9, 70_000);
  await node.write();
  const machine = { name: 'kvorum-collection', query: (records: ReadRecords) => records.get('d9') };
  const query = new OpenQuery(machine as unknown as AnyMachine, node.tree, {});
  node.delete(9);
  await node.write();
  await node.receive();
  expect(query.advance(Infinity)).toMatchObject({ kind: 'refused', code: 'TOO_BUSY' });
  query.close();
});

test('an idle state frees a file once its last view is closed', async () => {
  const node = await started();
  node.put(9, 70_000, markOf('q'));
  await node.restart(true);
  const reader = node.tree.view();
  node.delete(9);
  await node.write();
  for (let poll = 0; poll < 3; poll++) expect(await node.state.collectWhileIdle(Infinity)).toBe(false);
  expect(valueFiles(node)).toHaveLength(1);
  reader.close();
  expect(await node.state.collectWhileIdle(Infinity)).toBe(true);
  expect(valueFiles(node)).toEqual([]);
});

test('a view retains no value that was put after it', async () => {
  const node = await filled();
  const view = node.tree.space('kvorum-collection').view();
  node.put(9, 20_000);
  node.check();
  node.delete(9);
  expect(view.heldBytes).toBe(0);
});
