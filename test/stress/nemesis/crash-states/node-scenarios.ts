/** Scenarios of a node's own files. Most have a single node, which no peer can repair. */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { builtCommit } from '../../../../bench/targets/built-commit.ts';
import { AUDIT_LIMITS } from '../../../../src/node/audit/audit-limits.ts';
import type { AuditEntry } from '../../../../src/node/audit/audit-line.ts';
import { AuditTrail } from '../../../../src/node/audit/audit-trail.ts';
import { SILENT_LOG } from '../../../../src/node/event-log.ts';
import { until } from '../../../support/until.ts';
import { hostTimeMs } from '../../faults/disk-journal.ts';
import { AcknowledgedWrites } from './acknowledged-writes.ts';
import { readFiles } from './read-files.ts';
import type { Check, Recording, Scenario } from './scenario.ts';
import { type Founder, CALL_TIMEOUT_MS, stopProcess, type Testbed } from './testbed.ts';

export const NODE_SCENARIOS: Readonly<Record<string, Scenario>> = {
  'first-start': { disks: 1, weight: 3, record: recordFirstStart },
  steady: { disks: 1, weight: 32, record: recordSteadyWrites },
  'large-values': { disks: 1, weight: 10, record: recordLargeValues },
  recovery: { disks: 1, weight: 6, record: recordRecovery },
  'write-error': { disks: 1, weight: 2, record: recordWriteError },
  erasure: { disks: 1, weight: 6, record: recordErasure },
  audit: { disks: 1, weight: 22, record: recordAudit },
  'version-switch': { disks: 1, weight: 8, record: recordVersionSwitch },
  snapshot: { disks: 3, weight: 3, record: recordSnapshot },
  join: { disks: 2, weight: 2, record: recordJoin },
};

/** The node must start without damage, have all acknowledged writes, and accept another one. */
export function checkNode(bed: Testbed, writes: AcknowledgedWrites, node: Founder = {}): Check {
  return async (cutMs) => {
    assert.deepEqual(await bed.startNode(node), []);
    const client = bed.connect();
    await writes.verify(client, cutMs);
    await client.kv.put('after', 'the cut');
  };
}

async function recordFirstStart({ bed }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  await bed.launchNode();
  await writes.write(bed.connect(), 3);
  return async (cutMs) => {
    // A first database that never became the active one is quarantined, which loses nothing.
    await bed.startNode();
    const client = bed.connect();
    await client.kv.put('after', 'the cut');
    await writes.verify(client, cutMs);
  };
}

async function recordSteadyWrites({ bed, begin, mark }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  await bed.launchNode();
  const client = bed.connect();
  begin();
  await writes.write(client, 60);
  mark();
  // The main thread writes the log for a serial load.
  await writes.write(client, 40, 1);
  return checkNode(bed, writes);
}

async function recordLargeValues({ bed, begin }: Recording): Promise<Check> {
  const large = new AcknowledgedWrites(150_000);
  const documents = new AcknowledgedWrites(2_000, 'documents');
  await bed.launchNode({ valuesOnDisk: true });
  begin();
  await Promise.all([large.write(bed.connect(), 20, 1), documents.write(bed.connect(), 20)]);
  return async (cutMs) => {
    await checkNode(bed, large, { valuesOnDisk: true })(cutMs);
    await documents.verify(bed.connect(), cutMs);
  };
}

/** A second cut, during the recovery from the first one, or during a graceful shutdown. */
async function recordRecovery({ bed, begin, random }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  await bed.launchNode();
  await writes.write(bed.connect(), 30);
  const timeMs = hostTimeMs();
  await bed.stopAll();
  await bed.disk().unmount();
  begin();
  await bed.disk().recordAfter({ timeMs, loss: 'torn' }, random);
  const node = await bed.launchNode();
  await writes.write(bed.connect(), 2);
  await stopProcess(node);
  return checkNode(bed, writes);
}

/**
 * One write of the device fails, during a start or under load. The node restarts with the page cache as that failure has
 * left it, unless the file system has shut down. Then the power fails.
 */
async function recordWriteError({ bed, begin, random }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  await bed.startNode();
  await writes.write(bed.connect(), 20);
  await bed.stopAll();
  await bed.disk().failWrite(random.integer(1, 130));
  for (let start = 0; start < 2; start++) {
    const node = bed.spawnNode();
    const load = async (): Promise<void> => {
      await bed.untilServing(node);
      const client = bed.connect();
      do await writes.write(client, 3);
      while (bed.disk().isFaultPending);
    };
    // The node may exit, and its writes may fail. Only the acknowledged ones count.
    await Promise.race([node.exited, load().catch(() => undefined)]);
    await bed.stopAll();
    assert.ok(!bed.disk().isFaultPending, `no write has failed: ${node.output}`);
    assert.doesNotMatch(node.output, /state set aside/);
  }
  begin();
  return checkNode(bed, writes);
}

async function recordErasure({ bed, begin, mark }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  const secret = randomUUID();
  await bed.launchNode();
  const client = bed.connect();
  await client.kv.put('secret', secret);
  await writes.write(client, 20);
  await client.kv.delete('secret');
  begin();
  await bed.run(['erase', '--yes']);
  const erasedMs = mark();
  await writes.write(client, 2);
  return async (cutMs) => {
    if (cutMs >= erasedMs)
      for (const [name, bytes] of readFiles(bed.directory()))
        assert.ok(!bytes.includes(secret), `erased data is back in ${name}`);
    await checkNode(bed, writes)(cutMs);
  };
}

/** Each change that has survived must be in the audit log once. */
async function recordAudit({ bed, begin }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites(100);
  await bed.launchNode();
  await bed.run(['auth', 'observe']);
  const { revision: first } = await bed.connect().kv.put('first', '');
  begin();
  await writes.write(bed.connect(), 80);
  return async (cutMs) => {
    await checkNode(bed, writes)(cutMs);
    const { revision: last } = await bed.connect().kv.put('last', '');
    await bed.stopAll();
    const trail = new AuditTrail(bed.directory(), AUDIT_LIMITS, SILENT_LOG);
    await trail.close();
    const lines = (await text(trail.read({ fromRevision: first }))).trimEnd().split('\n');
    assert.deepEqual(
      lines.map((line) => (JSON.parse(line) as AuditEntry).revision),
      Array.from({ length: last - first + 1 }, (_, at) => first + at),
    );
  };
}

async function recordVersionSwitch({ bed, begin, previous }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  const untilSwitched = (): Promise<void> =>
    bed.untilStatus('the version switch', ({ protocol, clusterVersion }) => clusterVersion === protocol);
  const old = await bed.launchNode({ program: (await builtCommit(previous)).program });
  await writes.write(bed.connect(), 20);
  await untilSwitched();
  begin();
  await stopProcess(old);
  await bed.launchNode();
  await Promise.all([writes.write(bed.connect(), 3), untilSwitched()]);
  await writes.write(bed.connect(), 10);
  return checkNode(bed, writes);
}

/** Node 3 receives a snapshot. After the cut, it must form a quorum with either other node, and catch up. */
async function recordSnapshot({ bed, begin, random }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  const nodes = await Promise.all([1, 2, 3].map((id) => bed.launchNode({ id, size: 3 })));
  await writes.write(bed.connect(), 5);
  await stopProcess(nodes[2]!);
  await writes.write(bed.connect(), 90);
  begin();
  const back = await bed.launchNode({ id: 3, size: 3 });
  await until({ what: 'a snapshot', timeoutMs: CALL_TIMEOUT_MS }, () =>
    back.output.includes('snapshot installed'),
  );
  await writes.write(bed.connect(), 2);
  return async (cutMs) => {
    for (const id of [random.pick([1, 2]), 3])
      assert.deepEqual(await bed.startNode({ id, size: 3, hasPeers: true }), []);
    const { revision } = await bed.connect(3).kv.put('after', 'the cut');
    await bed.untilStatus('node 3 to catch up', (status) => status.revision >= revision, 3);
    await writes.verify(bed.connect(3), cutMs, 'stale');
  };
}

async function recordJoin({ bed, begin }: Recording): Promise<Check> {
  const writes = new AcknowledgedWrites();
  const join = async (): Promise<void> => {
    await bed.untilServing(
      bed.spawn([
        'node',
        `--dir=${bed.directory(2)}`,
        `--join=${bed.address()}`,
        `--address=${bed.address(2)}`,
      ]),
      2,
    );
    const client = bed.connect();
    await until({ what: 'two voters, and no other member', timeoutMs: CALL_TIMEOUT_MS }, async () => {
      const { members } = await client.members.list();
      return members.map(({ role }) => role).join() === 'voter,voter';
    });
  };
  await bed.launchNode();
  await writes.write(bed.connect(), 20);
  begin();
  await join();
  return async (cutMs) => {
    assert.deepEqual(await bed.startNode({ hasPeers: true }), []);
    await join();
    await writes.verify(bed.connect(), cutMs);
  };
}
