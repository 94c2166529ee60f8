import { expect, test } from 'vitest';
import { KvClient } from '../../../src/client/kv/kv-client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import type { Untyped } from '../../support/untyped.ts';

const TOO_MANY = { kind: 'refused', reason: 'too-many-keys' };
const part = (deleted: number, more: boolean): object => ({ kind: 'delete-range', deleted, more });
const page = (...keys: readonly string[]): object => ({
  kind: 'range',
  entries: keys.map((key) => ({ key })),
});

/** Returns a client whose requests get these results or errors, and the requests that it has sent. */
function scripted(...results: object[]): { readonly kv: KvClient; readonly sent: Untyped[] } {
  const sent: unknown[] = [];
  const send = (
    _: string,
    body: () => unknown,
    __: object,
    shape: (reply: object) => unknown,
  ): Promise<unknown> => {
    sent.push(body());
    const result = results.shift();
    return result instanceof Error ? Promise.reject(result) : Promise.resolve(shape({ result }));
  };
  return { kv: new KvClient({ command: send, query: send } as Untyped), sent };
}

test.for([
  [{}, 500],
  [{ timeoutMs: 60_000 }, undefined],
  [{ fence: { lock: 'a', token: 1 } }, undefined],
] as const)('with %j, the later parts of a deletion have the limit %s', async ([options, keysMax]) => {
  const { kv, sent } = scripted(part(1, true), part(2, false));
  expect(await kv.deletePrefix('a', options as Untyped)).toEqual({ deleted: 3 });
  expect(sent.map((command) => command.keysMax)).toEqual([undefined, keysMax]);
});

test('a range that is too large for one command is deleted page by page', async () => {
  const { kv, sent } = scripted(
    TOO_MANY,
    page('a1', 'a2', 'a3'),
    part(2, false),
    TOO_MANY,
    page(),
    part(1, false),
  );
  expect(await kv.deletePrefix('a')).toEqual({ deleted: 3 });
  expect(sent.slice(1, 3)).toMatchObject([
    { kind: 'range', keysOnly: true },
    { from: 'a1', to: 'a3' },
  ]);
  expect(sent).toHaveLength(6);
});

test.for([
  [new Error('unknown'), 1],
  [new StoreError('DENIED', 'no'), 1],
  [new StoreError('REVISION_COMPACTED', 'no'), 2],
] as const)(
  'a get at a revision whose change is a deletion reports %o after %i requests',
  async ([error, count]) => {
    const { kv, sent } = scripted(error, { kind: 'changes', changes: [{ modRevision: 5 }] });
    await expect(kv.get('a', { revision: 5 })).rejects.toBe(error);
    expect(sent).toHaveLength(count);
  },
);

test.for([
  [{}, true],
  [{ inParts: true }, undefined],
] as const)('deleteRange with %j asks for an atomic deletion: %s', async ([options, whole]) => {
  const { kv, sent } = scripted(part(2, false));
  expect([await kv.deleteRange({ prefix: 'a' }, options), sent[0].whole]).toEqual([{ deleted: 2 }, whole]);
});
