/** Random typed tables that psql exports as CSV and JSON are imported with equal values, or refused. */

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { run } from '../../../cli/run-cli.ts';
import { clientOf } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { cases } from '../../../support/cases.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { PostgresServer } from './postgres-server.ts';

interface Column {
  readonly sql: string;
  /** The ways in which an application may declare it. */
  readonly zod: readonly string[];
  readonly values: fc.Arbitrary<unknown>;
  readonly toParameter?: (value: never) => unknown;
}

const text = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 8 }).filter((each) => !each.includes('\0')),
  fc.constantFrom(
    '',
    ' ',
    'NULL',
    'null',
    '007',
    't',
    '{a}',
    '"',
    '\\',
    'a,b;c',
    'a\r\nb',
    '\n\n',
    '2026-01-31',
    '\ufeffa',
  ),
);
const dates = (from: string) =>
  fc.date({ min: new Date(from), max: new Date('2200-01-01'), noInvalidDate: true });
const iso = (date: Date): string => date.toISOString();
const DATE = ['z.date()', 'z.coerce.date()'];
const COLUMNS: readonly Column[] = [
  { sql: 'text', zod: ['z.string()', 'z.coerce.string()'], values: text },
  {
    sql: 'text',
    zod: ["z.enum(['1', 't'])", "z.enum(['1', 't']).catch('t')"],
    values: fc.constantFrom('1', 't'),
  },
  { sql: 'integer', zod: ['z.int()', 'z.coerce.number()', 'z.number().catch(0)'], values: fc.integer() },
  {
    sql: 'bigint',
    zod: ['z.bigint()', 'z.coerce.bigint()'],
    values: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
    toParameter: String,
  },
  {
    sql: 'float8',
    zod: ['z.number()'],
    values: fc.double({ noNaN: true, noDefaultInfinity: true }).map((each) => each + 0),
  },
  { sql: 'numeric(12,2)', zod: ['z.number()'], values: fc.integer().map((cents) => cents / 100) },
  { sql: 'boolean', zod: ['z.boolean()', 'z.coerce.boolean()'], values: fc.boolean() },
  {
    sql: 'timestamptz',
    zod: DATE,
    values: fc.oneof(dates('1980-01-01'), dates('1850-01-01')),
    toParameter: iso,
  },
  { sql: 'timestamp', zod: DATE, values: dates('1000-01-01'), toParameter: iso },
  {
    sql: 'date',
    zod: DATE,
    values: dates('1000-01-01').map((each) => new Date(iso(each).slice(0, 10))),
    toParameter: iso,
  },
  {
    sql: 'bytea',
    zod: ['z.instanceof(Uint8Array)'],
    values: fc.uint8Array(),
    toParameter: (bytes) => Buffer.from(bytes),
  },
  {
    sql: 'text[]',
    zod: ['z.array(z.string().nullable())'],
    values: fc.array(fc.option(text), { maxLength: 3 }),
  },
  { sql: 'integer[]', zod: ['z.array(z.coerce.number())'], values: fc.array(fc.integer(), { maxLength: 3 }) },
  {
    sql: 'timestamptz[]',
    zod: ['z.array(z.date())'],
    values: fc.array(dates('1980-01-01'), { maxLength: 2 }),
    toParameter: (list: Date[]) => list.map(iso),
  },
  {
    sql: 'jsonb',
    zod: ['z.object({ at: z.coerce.date(), tags: z.array(z.string()) })'],
    values: fc.record(
      { at: dates('1900-01-01'), tags: fc.array(text, { maxLength: 2 }) },
      { noNullPrototype: true },
    ),
    toParameter: JSON.stringify,
  },
];

const table = fc.array(fc.constantFrom(...COLUMNS), { minLength: 2, maxLength: 6 }).chain((columns) =>
  fc.record({
    columns: fc.constant(columns),
    schemas: fc.tuple(...columns.map(({ zod }) => fc.constantFrom(...zod))),
    rows: fc.array(fc.tuple(...columns.map(({ values }) => fc.option(values))), {
      minLength: 1,
      maxLength: 6,
    }),
    zone: fc.constantFrom('UTC', 'Asia/Kolkata', 'America/New_York'),
  }),
);
const EXPORTS = {
  'rows.csv': '\\copy t to stdout csv header',
  'rows.jsonl': 'select row_to_json(t) from t',
};

test('an import with --schema gives equal values, or refuses the file', async () => {
  await using server = await PostgresServer.start();
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const [postgres, cwd] = [await server.connect(), temporaryDirectory()];
  const library = new URL('../../../../dist/package/index.js', import.meta.url).href;
  const counts = { imported: 0, refused: 0 };
  let tables = 0;
  const property = fc.property(table, async ({ columns, schemas, rows, zone }) => {
    const name = `t${tables++}`;
    await postgres.query(
      `drop table if exists t; create table t (id integer, ${columns.map(({ sql }, at) => `c${at} ${sql}`).join()})`,
    );
    for (const [id, row] of rows.entries()) {
      const parameters = row.map((value, at) =>
        value === null ? null : (columns[at]?.toParameter?.(value as never) ?? value),
      );
      await postgres.query(
        `insert into t values (${id}, ${row.map((_, at) => `$${at + 1}`).join()})`,
        parameters,
      );
    }
    const schema = join(cwd, `${name}.mjs`);
    const fields = schemas.map((each, at) => `c${at}: ${each}.nullable()`).join();
    writeFileSync(
      schema,
      `import { z } from '${import.meta.resolve('zod')}'; import { defineCollection } from '${library}';
      export const t = defineCollection('${name}', { key: 'id', schema: z.object({ id: z.number(), ${fields} }) });`,
    );
    const expected = rows.map((row, id) => ({
      id,
      ...Object.fromEntries(row.map((value, at) => [`c${at}`, value])),
    }));
    for (const [file, command] of Object.entries(EXPORTS)) {
      const env = { ...process.env, ...server.env, PGTZ: zone, PGCLIENTENCODING: 'UTF8' };
      writeFileSync(
        join(cwd, file),
        (await promisify(execFile)('psql', ['-XAt', '-c', command], { env })).stdout,
      );
      const { status, stderr } = await run(
        ['collection', 'import', name, join(cwd, file), '--schema', schema],
        { endpoints: [cluster.address(1)], cwd },
      );
      counts[status === 0 ? 'imported' : 'refused']++;
      if (status === 0)
        expect((await (await client.collections.open(name)).query('id')).documents).toEqual(expected);
      else
        expect([status, stderr]).toEqual([
          2,
          expect.stringMatching(/nothing was imported:\s+line \d+: .*c\d/),
        ]);
      expect(await client.collections.drop(name)).toBe(status === 0);
    }
  });
  await fc.assert(property, { numRuns: cases(90) });
  await postgres.end();
  expect(counts.imported).toBeGreaterThan(3 * counts.refused);
});
