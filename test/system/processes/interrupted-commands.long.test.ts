/** Single cases of commands that are interrupted, piped or run twice. `npm run stress -- interruptions` tries all points. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { START } from '../../stress/interruptions/scenarios.ts';
import { type StartedCommand, Workspace } from '../../stress/interruptions/workspace.ts';
import { until } from '../../support/until.ts';

const SINGLE = `${START} --nodes 1`;

async function killAfter(space: Workspace, line: string, name: string): Promise<void> {
  expect(await space.start(line, { name, nth: 1, how: 'SIGKILL' }).ended).toMatchObject({
    status: 'SIGKILL',
  });
}

async function holdAfter(space: Workspace, line: string, name: string): Promise<StartedCommand> {
  const command = space.start(line, { name, nth: 1, how: 'hold' });
  await until(name, () => command.wasInterrupted);
  return command;
}

function expectRoles(space: Workspace, roles: string): Promise<void> {
  return expect.poll(async () => (await space.roles()).join()).toBe(roles);
}

test('overlapping saves both succeed, and delete only the draft of a killed one', async () => {
  await using space = new Workspace();
  await space.run(SINGLE);
  await killAfter(space, 'backup save b.backup', 'write .b.backup.draft');
  const first = await holdAfter(space, 'backup save a.backup', 'write .a.backup.draft');
  await space.run('put changed meanwhile', 'backup save a.backup');
  first.release();
  expect(await first.ended).toMatchObject({ status: 0 });
  await space.run('backup verify a.backup');
  expect(readdirSync(space.pathOf())).toEqual(['.kvorum', 'a.backup']);
});

test('a command that prints before it acts finishes without its reader', async () => {
  await using space = new Workspace();
  await space.run(SINGLE);
  writeFileSync(space.pathOf('g.yaml'), 'routes: [{ path: /piped/*, to: search }]');
  const apply = space.start('gateway apply g.yaml --yes');
  apply.child.stdout?.destroy();
  expect(await apply.ended).toMatchObject({ status: 0 });
  expect(await space.run('gateway show')).toContain('/piped/');
});

test('only the same `cert ca` completes an interrupted one, and it never replaces a key', async () => {
  await using space = new Workspace();
  await killAfter(space, 'cert ca', 'write ca-key.pem');
  const key = space.read('ca-key.pem');
  await expect(space.run('cert ca --days 1')).rejects.toThrow('never overwritten');
  writeFileSync(space.pathOf('ca-key.pem'), 'another key');
  await expect(space.run('cert ca')).rejects.toThrow('never overwritten');
  expect(space.read('ca-key.pem')).toBe('another key');
  writeFileSync(space.pathOf('ca-key.pem'), key);
  await space.run('cert ca');
  expect([space.read('ca-key.pem'), readdirSync(space.pathOf())]).toEqual([
    key,
    ['.gitignore', 'ca-key.pem', 'ca.pem'],
  ]);
});

test('`auth enable` leaves an existing user unchanged, and its advice names the same cluster', async () => {
  await using space = new Workspace();
  writeFileSync(space.pathOf('password'), 'correct horse');
  await space.run(SINGLE, 'user add ann --password-file password');
  const enable = `auth enable --endpoints 127.0.0.1:${space.cluster.firstPort}`;
  await expect(space.run(`${enable} --admin ann --password-file password`)).rejects.toThrow(
    `\`npx kvorum ${enable}\``,
  );
  expect(await space.run('user show ann')).not.toContain('admin');
  await expect(space.run('login ann --password-file password')).rejects.toThrow('is not enabled');
});

test('a start fails after a late Ctrl-C, and a second start waits for the first', async () => {
  await using space = new Workspace();
  expect(await space.start(SINGLE, { name: 'rename run.json', nth: 2, how: 'SIGINT' }).ended).toMatchObject({
    status: 130,
  });
  const first = await holdAfter(space, `${START} --nodes 3`, 'send join');
  const second = space.start(`${START} --nodes 3`);
  await until('the wait', () => second.text.includes('waiting for another command'));
  first.release();
  expect([(await first.ended).status, (await second.ended).status, space.cluster.ids]).toEqual([
    0,
    0,
    [1, 2, 3],
  ]);
});

test('a repeated start gives the remaining nodes the state machines of the first', async () => {
  await using space = new Workspace();
  const library = new URL('../../../dist/package/index.js', import.meta.url).href;
  writeFileSync(
    space.pathOf('idle.mjs'),
    `import { defineMachine } from '${library}';
    export const idle = defineMachine({ name: 'idle', commands: {}, queries: {} });`,
  );
  const line = `${START} --machine idle.mjs`;
  await killAfter(space, line, 'rename n1/process.json');
  await space.run('cluster restart 2');
  expect(await space.run(line)).not.toContain('no effect');
  for (const { pid } of space.processes.filter(({ command }) => command === 'node'))
    expect(readFileSync(`/proc/${pid}/cmdline`, 'utf8')).toContain('--machine');
  expect([space.cluster.living, space.cluster.nodeFlags]).toEqual([
    [1, 2, 3],
    [expect.stringContaining('--machine')],
  ]);
});

test('stop, restart, resume and heal work while a start waits for a leader', async () => {
  await using space = new Workspace();
  await space.run(START, 'cluster partition 1/2/3', 'cluster stop');
  const stopped = space.start(START);
  await until('the nodes', () => stopped.text.includes('[1/3]'));
  await space.stopCluster();
  expect(await stopped.ended).toMatchObject({
    status: 3,
    text: expect.stringContaining('another command has stopped'),
  });
  const healed = space.start(START);
  await until('the nodes', () => healed.text.includes('[1/3]'));
  space.cluster.pause(3);
  await Promise.all(['restart 2', 'resume 3'].map((words) => space.run(`cluster ${words}`)));
  await space.run('cluster heal');
  expect(await healed.ended).toMatchObject({ status: 0 });
});

test('the supervisor heals a node that a plain signal has resumed', async () => {
  await using space = new Workspace();
  expect(await space.run(START, 'cluster partition 1,2/3', 'cluster pause 3', 'cluster heal')).toContain(
    'resume 3',
  );
  space.cluster.resume(3);
  await until('the heal', () => space.cluster.network.partitioned === undefined);
  await space.run('get hello --from n3');
});

test('a repeated `replace leader` or `delete leader` means the same node', async () => {
  await using space = new Workspace();
  await space.run(START);
  for (const [verb, roles] of [
    ['replace', 'voter,voter,voter'],
    ['delete', 'voter,voter'],
  ] as const) {
    await killAfter(space, `cluster ${verb} leader --json`, 'print');
    const { ids } = space.cluster;
    await space.run(`cluster ${verb} leader`);
    await expectRoles(space, roles);
    expect(space.cluster.ids).toEqual(ids);
  }
  await expect(space.run('cluster delete 9')).rejects.toThrow("no node '9'");
});

test('a different change finishes an interrupted join first, and `delete` cancels it', async () => {
  await using space = new Workspace();
  await space.run(SINGLE);
  await killAfter(space, 'cluster add', 'send join');
  await until('the member', async () => (await space.roles()).length === 2);
  await space.run('cluster delete 2');
  await killAfter(space, 'cluster add', 'rename cluster.json');
  await space.run('cluster add --learner', 'cluster add --learner');
  await expectRoles(space, 'voter,voter,learner,learner');
});

test('a start finishes the growth that release 0.19 has planned', async () => {
  await using space = new Workspace();
  await space.run(SINGLE);
  await killAfter(space, 'cluster add', 'mkdir n2/data');
  const { incarnation } = JSON.parse(space.read('.kvorum/growth.json'));
  writeFileSync(space.pathOf('.kvorum/growth.json'), JSON.stringify({ incarnation, size: 3 }));
  await space.run(START);
  await expectRoles(space, 'voter,voter,voter');
});

test('a node can be replaced after its interrupted join, and a start names an interrupted replacement', async () => {
  await using space = new Workspace();
  await space.run(START);
  await killAfter(space, 'cluster add --json', 'print');
  await space.run('cluster kill 4');
  await killAfter(space, 'cluster replace 4', 'rename cluster.json');
  await expect(space.run(`${START} --nodes 3`)).rejects.toThrow('`npx kvorum cluster replace 4`');
  await space.run('cluster replace 4');
  await expectRoles(space, 'voter,voter,voter,voter');
});
