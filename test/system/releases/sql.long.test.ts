/** Generated SQL over mixed, absent and wide fields gives the results of 0.15 and 0.16, apart from listed corrections. */

import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { connect } from '../../../src/client/client.ts';
import { toTypedJson } from '../../../src/lib/codec/typed-json.ts';
import { openSnapshot, type SqlSnapshot } from '../../../src/sql/sql.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { manyKeys, store } from '../../sql/documents.ts';

const FIELDS = {
  n: [9.5, 10.4, 100, 2],
  text: ['b', 'a', '7', null],
  mixed: [2, '3', 'n/a', true],
  numeric: [2, '3', 4.25, null],
};
const FORMS = [
  '#',
  'count(#)',
  'max(#)',
  '# IS NULL',
  'sum(TRY_CAST(# AS DOUBLE))',
  'TRY_CAST(# AS BOOLEAN)',
  '#::DOUBLE',
  '#::VARCHAR',
  'max(coalesce(#, @n))',
  'coalesce(#, @text)',
  "@->>'%'",
];
const PARENTS = ['struct', 'wide', 'map'];

interface Statement {
  readonly form: string;
  readonly parent: string;
  readonly field: string;
}

const castsMixed = ({ form, field }: Statement) =>
  /mixed|numeric/.test(field) && /TRY_CAST|DOUBLE/.test(form);
const combinesAbsent = ({ form, field }: Statement) => field === 'absent' && form.includes('coalesce');

/** Which results of each release were wrong. The upgrade page lists them. */
const CORRECTIONS = {
  '62c0d778': (each: Statement) => castsMixed(each) || combinesAbsent(each),
  '2b928a96': (each: Statement) =>
    (each.parent === 'struct' && castsMixed(each)) ||
    // The keys of a map were no fields, and a path into a wide object compared and printed as JSON text.
    each.parent === 'map' ||
    (each.parent === 'wide' && /max|VARCHAR|IS NULL|count|coalesce/.test(each.form)),
};

/** Returns undefined if the statement fails. */
function outcomeOf(snapshot: SqlSnapshot, { form, parent, field }: Statement): Promise<string | undefined> {
  const expression = form
    .replace('#', `@${field}`)
    .replace('%', field)
    .replace('@-', `t.${parent}-`)
    .replaceAll('@', `t.${parent}.`);
  return snapshot.query(`SELECT ${expression} AS x FROM t`).then(
    ({ rows }) => toTypedJson(rows),
    () => undefined,
  );
}

test.each(Object.entries(CORRECTIONS))(
  'each result that differs from that of %s is a correction',
  async (commit, isCorrected) => {
    const { library } = await builtCommit(commit);
    const [released, releasedSql] = [await import(library), await import(join(dirname(library), 'sql.js'))];
    await using cluster = await InProcessCluster.start(1);
    await using client = connect(cluster.address(1));
    await using oldClient = released.connect(cluster.address(1));
    const documents = [0, 1, 2, 3].map((id) => {
      const map = new Map(Object.entries(FIELDS).map(([name, values]) => [name, values[id]]));
      const fields = Object.fromEntries(map);
      return { id, map, struct: { ...fields, absent: null }, wide: { ...manyKeys(450), ...fields } };
    });
    await store(client, 't', documents);
    await using now = await openSnapshot(client, ['t']);
    await using before = await releasedSql.openSnapshot(oldClient, ['t']);
    for (const form of FORMS)
      for (const parent of PARENTS)
        for (const field of [...Object.keys(FIELDS), 'absent']) {
          const statement = { form, parent, field };
          const [result, old] = [await outcomeOf(now, statement), await outcomeOf(before, statement)];
          // A corrected result is that of the same values in a STRUCT, or for a JSON function in an object.
          const expected =
            old === undefined || isCorrected(statement)
              ? await outcomeOf(now, { ...statement, parent: form.includes('->>') ? 'wide' : 'struct' })
              : old;
          expect.soft(result, JSON.stringify(statement)).toBe(expected);
        }
  },
);
