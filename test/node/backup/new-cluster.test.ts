import { expect, test } from 'vitest';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { NewCluster } from '../../../src/node/backup/new-cluster.ts';

test('each restore draws a secret, and keeps none of its original', () => {
  const encoded = Buffer.from(msgpackCodec.encode(new Uint8Array(32)));
  const part = ['secret', 'earlier-secrets'].map((name) => ({
    key: `kvorum-auth/${name}`,
    encoded,
    bytes: 32,
  }));
  const restored = [1, 2].flatMap(() => new NewCluster().recordsFrom(part));
  expect(restored.map(({ key }) => key)).toEqual(['kvorum-auth/secret', 'kvorum-auth/secret']);
  expect(new Set([...part, ...restored].map((record) => record.encoded.join())).size).toBe(3);
});
