import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { expect, expectTypeOf, test } from 'vitest';
import { copyRequest } from '../../../src/client/copy-request.ts';
import { defineWorkflow, type KeyValue, type Stored } from '../../../src/index.ts';
import { toTypedJson } from '../../../src/lib/codec/typed-json.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';

const texts = fc.string({ unit: 'grapheme', maxLength: 8 });

test('entries and events show their key and text, and keep their other fields', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const property = fc.property(texts, fc.jsonValue({ maxDepth: 1 }), async (name, data) => {
    const [key, text] = [`k/${name}`, JSON.stringify(data)];
    const { revision } = await client.kv.put(key, text);
    const entry = (await client.kv.get(key))!;
    const watch = client.watch(key, { fromRevision: revision });
    const event = (await watch.next()).value!;
    await watch.return();
    for (const each of [entry, event]) {
      expect(each.json()).toEqual(JSON.parse(text));
      expect(JSON.parse(JSON.stringify(each))).toEqual({
        ...JSON.parse(JSON.stringify({ ...(each as object) })),
        key,
        text,
      });
      for (const part of [`key: ${inspect(key)}`, `value: ${inspect(text, { breakLength: Infinity })}`])
        expect(inspect(each, { breakLength: Infinity })).toContain(part);
    }
  });
  await fc.assert(property, { numRuns: 30 });
});

test('bytes that are not UTF-8 are shown as bytes, and a deletion has no text', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { revision } = await client.kv.put('dir/a', Uint8Array.of(255, 1));
  const entry = (await client.kv.get('dir/a'))!;
  expect(inspect(entry)).toMatch(/^KeyValue \{\s+key: 'dir\/a',\s+value: .*(ff 01|255, 1)/);
  expect(JSON.parse(JSON.stringify(entry))).not.toHaveProperty('text');
  expect(() => entry.json()).toThrow('the value of "dir/a" is not JSON');
  const level = (await client.kv.list('').next()).value;
  expect([inspect(level), JSON.stringify(level)]).toEqual([
    "KeyLevel { key: 'dir/', entry: undefined }",
    '{"key":"dir/"}',
  ]);
  await client.kv.delete('dir/a');
  const deletion = (await client.watch('dir/a', { fromRevision: revision + 1 }).next()).value!;
  expect(deletion.json()).toBeUndefined();
  expect(JSON.parse(JSON.stringify(deletion))).toEqual({
    key: 'dir/a',
    kind: 'delete',
    revision: revision + 1,
    version: 1,
    expired: false,
  });
});

test('a message parses its body as JSON', async () => {
  await using client = memoryStore({ time: 'virtual' });
  await client.queue('q').send('{"to":"Ann"}');
  expect((await client.queue('q').receive())[0]!.json()).toEqual({ to: 'Ann' });
});

test('an entry is stored and sent without its key and text', async () => {
  captureWarnings();
  await using client = memoryStore({ time: 'virtual' });
  const { revision } = await client.kv.put('a', 'hi');
  const stored = {
    value: Uint8Array.of(104, 105),
    createRevision: revision,
    modRevision: revision,
    version: 1,
  };
  const workflow = client.workflow(defineWorkflow('w'));
  workflow.work((_, run) => run.step('read', () => client.kv.get('a')));
  expect(await workflow.result(await workflow.start({}))).toEqual(stored);
  const event = (await client.watch('a', { fromRevision: revision }).next()).value!;
  const plain = { kind: 'put', revision, entry: stored, version: 1, expired: false };
  expect(toTypedJson(new Set([event]))).toBe(toTypedJson(new Set([plain])));
  expect(copyRequest({ event })).toEqual({
    event: { ...plain, entry: { ...stored, value: Buffer.from('hi') } },
  });
  expectTypeOf<keyof Stored<KeyValue>>().toEqualTypeOf<
    'key' | 'keyBytes' | 'expires' | 'lease' | 'value' | 'createRevision' | 'modRevision' | 'version'
  >();
});
