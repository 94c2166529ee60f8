/** The errors that a new user meets name the real cause, and a next step that destroys nothing. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { adviceOnTarget, describeSource } from '../../../src/client/target/resolve-target.ts';
import { refusingEndpoint } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { run } from '../run-cli.ts';
import { setUpNode } from '../set-up-node.ts';

test.each([
  ['start', /`npx kvorum dev`.*`npx kvorum cluster start`/],
  ['stop', /`npx kvorum cluster stop`/],
  ['cluster reset', /the command 'cluster reset'[^]*`npx kvorum cluster stop`/],
  ['cluster delte 1', /Did you mean delete\?/],
  ['pet a', /Did you mean get\?/],
])('`%s` leads to %s', async (line, advice) => {
  expect(await run(line.split(' '))).toMatchObject({ status: 2, stderr: expect.stringMatching(advice) });
});

test.each([
  'collection stop',
  'backup restart',
  'member replay',
  'queue merge',
  'member select',
  'lock break --format',
])('`%s` suggests nothing destructive', async (line) => {
  const { status, stderr } = await run(line.split(' '));
  expect({ status, stderr }).toEqual({
    status: 2,
    stderr: expect.not.stringMatching(/Did you mean.*(drop|restore|replace|purge|delete|force)/),
  });
});

test('a missing key that looks like a prefix leads to --prefix, but a deletion only to a read', async () => {
  const { endpoints } = (await setUpNode()).cluster;
  const stderrOf = async (...words: string[]): Promise<string> => (await run(words, { endpoints })).stderr;
  for (const key of ['hello/', 'hello/*'])
    expect(await stderrOf('get', key)).toContain('npx kvorum get --prefix hello/\n');
  expect(await stderrOf('get', 'hello')).not.toContain('--prefix');
  expect(await stderrOf('delete', 'hello/')).not.toContain('--prefix');
  expect(await stderrOf('delete', 'a', 'b')).not.toContain('kvorum delete');
});

test('an empty queue with a name like that of another gets a hint', async () => {
  const {
    cluster: { endpoints },
    client,
  } = await setUpNode();
  await client.queue('expenses.review').send('x');
  const hint = { status: 0, stderr: expect.stringContaining('did you mean "expenses.review"?') };
  for (const verb of ['list', 'show'])
    expect(await run(['queue', verb, 'expenses.reveiw'], { endpoints })).toMatchObject(hint);
  for (const words of [['mails'], ['expenses.review', '--failed']])
    expect(await run(['queue', 'list', ...words], { endpoints })).toMatchObject({ status: 0, stderr: '' });
});

test('a script in place of a command leads to node', async () => {
  const [{ cluster }, cwd] = [await setUpNode(), temporaryDirectory()];
  writeFileSync(join(cwd, 'hello.mjs'), '');
  for (const [name, status] of [
    ['hello.mjs', 127],
    ['./hello.mjs', 126],
  ] as const)
    expect(await run(['exec', '--', name], { endpoints: cluster.endpoints, cwd })).toMatchObject({
      status,
      stderr: expect.stringContaining(`\`node ${name}\``),
    });
});

test("a node's port and a taken port of the dashboard lead to the right address", async () => {
  const {
    cluster: { endpoints },
  } = await setUpNode();
  const [endpoint = ''] = endpoints;
  expect(await (await fetch(`http://${endpoint}/`)).text()).toMatch(/npx kvorum api.*npx kvorum dashboard/);
  expect(await run(['dashboard', '--port', endpoint.split(':')[1]!], { endpoints })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(`open http://${endpoint}/ in a browser`),
  });
});

test('errors name a transaction and a single node in plain words', async () => {
  const { client } = await setUpNode();
  await expect(client.txn().if('a', 'version', '=', -1).commit()).rejects.toThrow(/^transaction: /);
  const { stderr } = await run(['status', '--timeout', '200ms'], { endpoints: [await refusingEndpoint()] });
  expect(stderr).toContain('the node does not respond');
});

test("a client at the default ports names the ports of the project's running cluster", async () => {
  const endpoints = await refusingEndpoint();
  const project = {
    directory: '.kvorum',
    clusterId: 'a',
    endpoints: '127.0.0.1:16900',
    isPublished: false,
    isRunning: true,
    runId: 'a',
  };
  const target = { endpoints, source: 'default', reason: 'the default ports', project } as const;
  await using client = connect(undefined, { target, timeoutMs: 50, onConnection: () => undefined });
  await expect(client.kv.get('a')).rejects.toMatchObject({
    code: 'UNREACHABLE',
    message: expect.stringContaining("the project's cluster runs at 127.0.0.1:16900"),
    advice: expect.stringMatching(/KVORUM_ENDPOINTS.*127.0.0.1:16900/),
  });
  const stopped = { ...target, project: { ...project, isRunning: false } };
  expect([describeSource(stopped), adviceOnTarget(stopped)]).toEqual([
    '; endpoints from the default ports',
    undefined,
  ]);
});
