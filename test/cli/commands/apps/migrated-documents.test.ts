import { expect, test } from 'vitest';
import { MigratedDocuments } from '../../../../cli/commands/apps/migrated-documents.ts';
import type { CliContext } from '../../../../cli/connection/data-command.ts';
import { DRY_RUN_BYTES_MAX } from '../../../../src/core/machine/root/versions/machines-requests.ts';
import { defineCollection, field } from '../../../../src/index.ts';
import { memoryStore } from '../../../../src/testing/memory/memory-store.ts';

test('a collection that is too large for a check does not keep a small one from being checked', async () => {
  await using client = memoryStore();
  const schema = { id: field.integer(), email: field.text() };
  const indexes = { byEmail: { on: ['email'], unique: true } } as const;
  await client.collection(defineCollection('users', { schema, key: 'id', indexes })).ready();
  const migrated = new MigratedDocuments();
  migrated.add({ collection: 'files', key: 1, text: 'a'.repeat(DRY_RUN_BYTES_MAX + 1) });
  for (const id of [1, 2])
    migrated.add({ collection: 'users', key: id, text: JSON.stringify({ id, email: 'ann@example.org' }) });
  await expect(
    migrated.checkUniqueIndexes({ client, call: {} } as unknown as CliContext),
  ).rejects.toMatchObject({
    code: 'MIGRATION_FAILED',
  });
});
