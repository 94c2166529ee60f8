/** During an upgrade, a command or an API server gets the definitions of an application that has the other release. */

import { expect, test } from 'vitest';
import { z } from 'zod';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import * as current from '../../../src/index.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { RELEASES } from './releases.ts';

const schema = z.object({
  id: z.int(),
  tenant: z.string(),
  stock: z.int().min(0).default(1),
  dueAt: z.int().optional(),
});
const indexes = { byStock: { on: ['tenant', 'stock'] }, byDue: { on: ['tenant', 'dueAt'] } } as const;

test("each release's client uses the other's definition, whose shape has bounds only if that has read them", async () => {
  const previous = (await import((await builtCommit(RELEASES.at(-1)!.commit)).library)) as typeof current;
  await using cluster = await InProcessCluster.start(1);
  await using tool = current.connect(cluster.address(1));
  for (const [name, defining, calling] of [
    ['old', previous, current],
    ['new', current, previous],
  ] as const) {
    await using client = calling.connect(cluster.address(1));
    const defined = defining.defineCollection(name, { schema, key: 'id', indexes });
    const items = client.collection(defined);
    await items.ready();
    await items.insert({ id: 1, tenant: 'acme' });
    await expect(items.increment(1, 'stock', -2)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
    expect(await items.count('byStock', { equal: ['acme'] })).toBe(1);
    await expect(items.count('byDue', { equal: ['acme'] })).rejects.toThrow('without dueAt');
    expect(defined.shape.input).toMatchObject([{ kind: 'object' }]);
    const [shape] = await tool.collections.shapeOf(name);
    expect(shape?.recordsRules).toBe(name === 'new' ? true : undefined);
  }
});
