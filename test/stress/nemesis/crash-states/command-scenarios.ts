/** Scenarios of the files that commands and agents write. */

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { AgentDirectory } from '../../../../src/apps/consul/agent/agent-directory.ts';
import { readIdentity } from '../../../../src/node/storage/identity.ts';
import { hostTimeMs } from '../../faults/disk-journal.ts';
import { AcknowledgedWrites } from './acknowledged-writes.ts';
import { checkNode } from './node-scenarios.ts';
import { readFiles } from './read-files.ts';
import type { Check, Recording, Scenario } from './scenario.ts';

export const COMMAND_SCENARIOS: Readonly<Record<string, Scenario>> = {
  restore: { disks: 1, weight: 2, record: recordRestore },
  'resumed-backup': { disks: 2, weight: 1, record: recordContinuousBackup },
  commands: { disks: 1, weight: 2, record: recordCommands },
  agent: { disks: 1, weight: 1, record: recordAgent },
};

/** Commands that each write new files. */
const COMMANDS = [
  'backup save saved',
  'export keys.jsonl',
  'cert ca --out ca',
  'init --hosts 127.0.0.1 --names= --backups= --out new/site',
  'backup run --to backups --once',
  'auth enable --admin ann',
];

async function recordRestore({ bed, mark }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  const backup = join(bed.path, 'backup');
  const restore = (): Promise<void> => bed.run(['backup', 'restore', backup, bed.directory()]);
  await bed.startNode({ directory: bed.scratch() });
  await writes.write(bed.connect(), 20);
  await bed.run(['backup', 'save', backup]);
  await bed.stopAll();
  await restore();
  const restoredMs = mark();
  await bed.startNode();
  await writes.write(bed.connect(), 2);
  return async (cutMs) => {
    if (cutMs < restoredMs && (await readIdentity(bed.directory())) === undefined) await restore();
    await checkNode(bed, writes)(Math.max(cutMs, restoredMs));
  };
}

/** What the cluster has called recoverable must be on the backup disk, and shipping must resume after the cut. */
async function recordContinuousBackup({ bed, begin }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  const shipper = ['backup', 'run', '--continuous', '--to', bed.disk(2).path];
  const untilShipped = async (): Promise<void> => {
    const { revision } = await bed.connect().kv.put('shipped', '');
    await bed.untilStatus(
      'the log to be shipped',
      ({ counts }) => (counts['recoverableToRevision'] ?? 0) >= revision,
    );
  };
  const checkBackup = async (untilMs: number): Promise<void> => {
    const directory = bed.scratch();
    await bed.run(['backup', 'restore', bed.disk(2).path, directory, '--latest']);
    await checkNode(bed, writes, { directory })(untilMs);
    await bed.stopAll();
  };
  await bed.launchNode();
  begin();
  bed.spawn(shipper);
  const shippedTimesMs: number[] = [];
  for (let round = 0; round < 3; round++) {
    await writes.write(bed.connect(), 2);
    await untilShipped();
    shippedTimesMs.push(hostTimeMs());
  }
  return async (cutMs) => {
    const shippedMs = shippedTimesMs.findLast((timeMs) => timeMs <= cutMs);
    if (shippedMs !== undefined) await checkBackup(shippedMs);
    await checkNode(bed, writes)(cutMs);
    bed.spawn(shipper);
    await untilShipped();
    await bed.stopAll();
    await checkBackup(cutMs);
  };
}

async function recordCommands({ bed, mark }: Recording): Promise<Check> {
  const home = bed.disk().path;
  await bed.startNode({ directory: bed.scratch() });
  await new AcknowledgedWrites().write(bed.connect(), 5);
  mkdirSync(join(home, 'backups'));
  const reports: { readonly timeMs: number; readonly files: ReadonlyMap<string, Buffer> }[] = [];
  for (const command of COMMANDS) {
    await bed.run(command.split(' '), { home });
    reports.push({ timeMs: mark(), files: readFiles(home) });
  }
  return async (cutMs) => {
    const found = readFiles(home);
    for (const [name, bytes] of reports.findLast(({ timeMs }) => timeMs <= cutMs)?.files ?? [])
      assert.ok(found.get(name)?.equals(bytes), `${name} is lost`);
  };
}

async function recordAgent({ bed, mark }: Recording): Promise<Check> {
  const put = async (path: string, body: object = {}): Promise<number> => {
    const response = await bed.request(2, `/v1/agent/service/${path}`, {
      method: 'PUT',
      body: JSON.stringify(body),
    });
    assert.ok(response.ok, await response.text());
    return mark();
  };
  await bed.startNode({ directory: bed.scratch() });
  const agent = bed.spawn([
    'consul',
    `--http=${bed.address(2)}`,
    `--dns=${bed.address(3)}`,
    `--dir=${bed.directory()}`,
  ]);
  await bed.untilServing(agent, 2, '/v1/agent/services');
  const registeredMs = await put('register', { Name: 'web' });
  await put('register', { Name: 'old' });
  const deregisteredMs = await put('deregister/old');
  return async (cutMs) => {
    const services = await new AgentDirectory(bed.directory()).read((path) =>
      assert.fail(`${path} is damaged`),
    );
    const ids = services.map(({ definition }) => definition.id);
    assert.ok(cutMs < registeredMs || ids.includes('web'), 'a registered service is lost');
    assert.ok(cutMs < deregisteredMs || !ids.includes('old'), 'a deregistered service is back');
  };
}
