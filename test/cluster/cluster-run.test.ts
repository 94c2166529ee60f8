import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ClusterRun, endRun } from '../../cluster/cluster-run.ts';
import { LocalProcess } from '../../cluster/local-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Makes the next rewrite of a file fail with ENOSPC, as on a full disk. */
function fillDiskFor(path: string): void {
  symlinkSync('/dev/full', `${path}.${process.pid}`);
}

test('the process that runs a cluster notices when the cluster is stopped or restarted', () => {
  const directory = temporaryDirectory();
  endRun(directory);
  const first = ClusterRun.begin(directory);
  expect(first.end()).toBeUndefined();
  endRun(directory);
  expect(first.end()).toBe('stopped');
  const second = ClusterRun.begin(directory);
  expect([first.end(), second.end()]).toEqual(['replaced', undefined]);
  rmSync(directory, { recursive: true });
  expect(second.end()).toBeUndefined();
});

test.runIf(process.platform === 'linux')(
  'commands can record that they stop a run or a process, even on a full disk',
  () => {
    const directory = temporaryDirectory();
    const run = ClusterRun.begin(directory);
    fillDiskFor(join(directory, 'run.json'));
    endRun(directory);
    expect(run.end()).toBe('stopped');

    const path = join(directory, 'process.json');
    const ended = new LocalProcess({ title: 'node 1', path, logPath: join(directory, 'node.log') });
    ended.record({ pid: process.pid, startedAt: 'long ago' });
    ended.recordStop('fault', 'a reason that the next note leaves out');
    fillDiskFor(path);
    ended.recordStop('stop');
    expect([ended.hasDied, ended.fault]).toEqual([false, undefined]);
  },
);

test.each([0, 80])('a PID file of %i zero bytes names no process', (bytes) => {
  const path = join(temporaryDirectory(), 'process.json');
  writeFileSync(path, Buffer.alloc(bytes));
  const node = new LocalProcess({ title: 'node 1', path, logPath: `${path}.log` });
  expect([node.state, node.isOriginalRunning]).toEqual(['stopped', false]);
});
