import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import {
  type DefinedCollection,
  defineCollection,
} from '../../../../src/client/collection/define-collection.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

interface Account {
  id: number;
  cents: number;
}

export const accounts: DefinedCollection<{
  document: Account;
  input: Account;
  key: number;
  indexes: { id: readonly [number] };
}> = defineCollection('accounts', { schema: z.object({ id: z.number(), cents: z.number() }), key: 'id' });

/** Writes a module whose migration multiplies each account's amount by 100, and refuses a negative one. Returns its path. */
export function writeMigrationFile(): string {
  const path = join(temporaryDirectory(), 'migrations.mjs');
  writeFileSync(
    path,
    `import { z } from '${import.meta.resolve('zod')}';
    import { defineCollection, defineMigration } from '${new URL('../../../../dist/package/index.js', import.meta.url).href}';
    const schema = z.object({ id: z.number(), cents: z.number().min(0) });
    const collection = defineCollection('accounts', { schema, key: 'id', indexes: { byCents: { on: ['cents'] } } });
    export default [defineMigration('001-cents', { collection, rewrite: (old) => ({ ...old, cents: 100 * old.cents }) })];`,
  );
  return path;
}
