import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run, start } from '../../../run-cli.ts';

test('a command exits even if its configuration module leaves a timer running, and can read standard input', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'gateway.mjs');
  await writeFile(
    file,
    'setInterval(() => {}, 1000);\nexport default { routes: [{ path: "/a", to: "a" }] };',
  );
  const plan = ['gateway', 'plan', '--no-store'];
  const started = start([...plan, file]);
  await until('the end of the plan', () => started.process.exitCode === 0);
  expect(started.stdout()).toContain('added   /a');
  await writeFile(file, 'export default { routes: [{ path: "/a", too: "a" }] };');
  expect(await run([...plan, file])).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(
      'gateway.mjs: routes[0].too: there is no such field; did you mean `to`? (CONFIG_INVALID)',
    ),
  });
  const input = 'routes: [{ path: /b, to: b }]';
  expect(await run([...plan, '-'], { input })).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('/b'),
  });
});
