import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { setUp } from '../fixture.ts';

test('a synchronous loop is one burst, even if it runs for longer than queueTimeoutMs', async () => {
  const { kv } = (await setUp(1, { inFlightMax: 1, queueTimeoutMs: 5 })).client;
  await kv.get('a');
  const reads = Array.from({ length: 30 }, () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    return kv.get('a');
  });
  expect(await Promise.all(reads)).toHaveLength(30);
});

test.each(['queueTimeoutMs', 'queueBytesMax'])('%s must be a number', (name) => {
  expect(() => connect('127.0.0.1:1', { [name]: '1s' })).toThrow(`${name} of connect() must be a number`);
});
