import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { ITEMS, startApi } from './api-fixture.ts';

test('queries and counts of several values agree with a filter, and return the ETags of the writes', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using api = await startApi(cluster.address(1));
  const model = new Map<string, { readonly id: string; readonly stock: number; readonly etag: string }>();
  const [ids, stocks] = [fc.constantFrom('a', 'b', 'c', 'd'), fc.nat(3)];
  const queries = fc.oneof(
    fc.array(ids).map((values) => ({ index: 'id', anyOf: [values] })),
    fc.array(stocks).map((values) => ({ index: 'byStock', anyOf: [values] })),
  );
  const extras = fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.bigInt(), fc.uint8Array());
  const property = fc.property(ids, stocks, extras, queries, async (id, stock, extra, query) => {
    const { etag } = (await api.request(`PUT ${ITEMS}/${id}`, { stock, extra })).body;
    if (etag !== undefined) model.set(id, { id, stock, etag });
    const wanted = new Set<unknown>(query.anyOf[0]);
    const expected = [...model.values()].filter((each) => wanted.has(each.id) || wanted.has(each.stock));
    const { documents, etags } = (
      await api.request('POST /v1/collections/items/query', { ...query, etags: true })
    ).body;
    const found = new Map(documents.map((each: { id: string }, at: number) => [each.id, etags[at]]));
    expect(found).toEqual(new Map(expected.map((each) => [each.id, each.etag])));
    const read = async (page: object) =>
      (await api.request('POST /v1/collections/items/query', { ...query, ...page, etags: true })).body;
    const rest = await read({ offset: 2 });
    expect(rest).toMatchObject({ documents: documents.slice(2), etags: etags.slice(2) });
    expect((await read({ cursor: rest.previous })).etags).toEqual(etags.slice(0, 2));
    expect((await api.request('POST /v1/collections/items/count', query)).body.count).toBe(expected.length);
  });
  await fc.assert(property, { numRuns: cases(100), endOnFailure: true });
});
