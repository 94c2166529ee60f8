import { join } from 'node:path';
import { expect, test } from 'vitest';
import { context } from '../../../cli/context.ts';
import { note } from '../../../cli/output/output.ts';
import { writeJson } from '../../../cluster/json-file.ts';
import { claimSite, SiteSupervisor } from '../../../cluster/site/site-supervisor.ts';
import type { PlannedProgram } from '../../../cluster/site/supervised-program.ts';
import { identify } from '../../../src/lib/platform/process-identity.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('after a stop, a new configuration starts no process', async () => {
  const directory = temporaryDirectory();
  const programs = new SiteSupervisor({
    directory,
    logs: join(directory, 'logs'),
    parent: context(),
    notify: note,
    connect: () => expect.unreachable('no process is in a crash loop'),
  });
  await programs.follow([plan('one')]);
  const followed = programs.follow([plan('two')]);
  await programs.stop();
  await followed;
  expect(await programs.ended()).toBe(0);
});

test('only one supervisor can run the processes of a configuration file', () => {
  const directory = temporaryDirectory();
  claimSite(directory, note);
  claimSite(directory, note);
  writeJson(join(directory, '.keeper.json'), identify(process.ppid));
  expect(() => claimSite(directory, note)).toThrow(
    `is already running for this file, as process ${process.ppid}`,
  );
  writeJson(join(directory, '.keeper.json'), { pid: process.ppid, startedAt: 'long ago' });
  expect(() => claimSite(directory, note)).not.toThrow();
});

function plan(name: string): PlannedProgram {
  return { name, kind: 'service', settings: [], words: ['--version'], environment: {} };
}
