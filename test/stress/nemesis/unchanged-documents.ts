/** Documents that are written once, so that nodes with values on disk have them only in their files throughout a trial. */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { LocalCluster } from '../../../cluster/local-cluster.ts';
import { connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';

const NOTES = defineCollection('notes', {
  schema: z.object({ id: z.number(), text: z.string() }),
  key: 'id',
});
const DOCUMENTS = Array.from({ length: 500 }, (_, id) => ({ id, text: ''.padEnd(2_000, `${id} `) }));
const TIMEOUT_MS = 60_000;

export async function storeUnchangedDocuments({ endpoints }: LocalCluster): Promise<void> {
  await using client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
  await client.collection(NOTES).insertMany(DOCUMENTS);
}

/** Reads the documents from each node, and returns the problems. */
export async function checkUnchangedDocuments({ endpoints, ids }: LocalCluster): Promise<readonly string[]> {
  await using client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
  const notes = client.collection(NOTES);
  const problems: string[] = [];
  for (const from of ids) {
    const found = await Promise.all(DOCUMENTS.map(({ id }) => notes.get(id, { from })));
    const wrong = DOCUMENTS.filter((document, at) => !isDeepStrictEqual(found[at], document));
    if (wrong.length > 0) problems.push(`node ${from} has lost or altered ${wrong.length} documents`);
  }
  return problems;
}
