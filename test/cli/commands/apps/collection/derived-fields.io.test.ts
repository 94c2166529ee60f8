import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run } from '../../../run-cli.ts';
import { setUpNode } from '../../../set-up-node.ts';

const LIBRARY = new URL('../../../../../dist/package/index.js', import.meta.url).href;
const MODULE = `import { defineCollection, field } from '${LIBRARY}';
  export const users = defineCollection('users', {
    schema: { id: field.integer(), name: field.text({ max: 9 }), visits: field.integer() }, key: 'id',
    derive: ({ name, visits }) => ({ label: name + visits }), derived: ['label'],
  });`;

test('a write to a collection with derived fields needs --schema, which derives them, or --force', async () => {
  const { endpoints } = (await setUpNode()).cluster;
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'users.mjs'), MODULE);
  writeFileSync(join(cwd, 'users.jsonl'), '{"id":1,"name":"ann","visits":0}');
  const collection = (line: string) => run(['collection', ...line.split(' ')], { endpoints, cwd });
  const label = async () => (JSON.parse((await collection('get users 1')).stdout) as { label: string }).label;
  await collection('import users users.jsonl --schema users.mjs');
  for (const [line, derived] of [
    ['put users {"id":1,"name":"bob","visits":0}', 'bob0'],
    ['update users 1 {"name":"eve"}', 'eve0'],
    ['increment users 1 visits', 'eve1'],
    ['update-many users id --set {"name":"joe"} --yes', 'joe1'],
    ['import users users.jsonl', 'ann0'],
  ] as const) {
    expect(await collection(line)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('stale') as string,
    });
    expect(await collection(`${line} --schema users.mjs`)).toMatchObject({ status: 0 });
    expect(await label()).toBe(derived);
  }
  expect(await collection('update users 1 {"name":"eve"} --force')).toMatchObject({ status: 0 });
  expect(await label()).toBe('ann0');
});
