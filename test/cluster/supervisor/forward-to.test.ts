import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { forwardTo } from '../../../cluster/supervisor/forward-to.ts';

const childOutput = (): Readable => Readable.from(Array.from({ length: 100 }, () => 'x'.repeat(100_000)));

test("a slow reader holds a child's output back, and a closed one does not, even for a later child", async () => {
  const pending: ((error: Error) => void)[] = [];
  const reader = new Writable({ write: (_chunk, _encoding, done) => void pending.push(done) }).on(
    'error',
    () => undefined,
  );
  const [first, later] = [childOutput(), childOutput()];
  const forwarding = pipeline(first, forwardTo(reader));
  await nextTurn();
  expect([first.readableEnded, reader.writableLength]).toEqual([false, 100_000]);
  pending[0]!(new Error('EPIPE'));
  await forwarding;
  await pipeline(later, forwardTo(reader));
  expect([first.readableEnded, later.readableEnded]).toEqual([true, true]);
});
