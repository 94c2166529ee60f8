/**
 * `npm run stress -- day-of-segments [--segments N] [--dir DIR]`: restores a day of encrypted log segments, one for each
 * 2 s, and prints how long that takes. A directory that it has filled before is used again.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { connect } from '../../../src/client/client.ts';
import { encodeLogChunk } from '../../../src/node/backup/log-chunk.ts';
import { nodeConfig } from '../../../src/node/config.ts';
import { startNode } from '../../../src/node/node.ts';
import { encodeStream } from '../../../src/operations/backup/backup-encoding.ts';
import { describeCluster } from '../../../src/operations/backup/describe-cluster.ts';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import { LOG_DIRECTORY, segmentName } from '../../../src/operations/backup/log/segment-names.ts';
import { BackupNames } from '../../../src/operations/backup/plan/backup-names.ts';

const flags = scriptFlags('stress -- day-of-segments', {
  segments: { type: 'string', default: '43200' },
  dir: { type: 'string', default: '' },
  port: { type: 'string', default: '27900' },
});
const [count, address] = [Number(flags.segments), `127.0.0.1:${flags.port}`];
const scratch = mkdtempSync(join(tmpdir(), 'kvorum-day-'));
const backupDirectory = flags.dir === '' ? join(scratch, 'backups') : flags.dir;
const keyFile = join(backupDirectory, 'key');
try {
  if (!existsSync(keyFile)) await fill();
  const beganMs = performance.now();
  const words = [
    'backup',
    'restore',
    backupDirectory,
    join(scratch, 'data'),
    '--latest',
    '--identity',
    keyFile,
  ];
  process.exitCode = spawnSync(process.execPath, [programPath(), ...words], { stdio: 'inherit' }).status ?? 1;
  console.info(`${count} segments restored in ${((performance.now() - beganMs) / 1_000).toFixed(1)} s`);
} finally {
  rmSync(scratch, { recursive: true, force: true });
}

/** Writes a full backup, and a segment for each of the following puts. */
async function fill(): Promise<void> {
  const members = [{ id: 1, address }];
  const node = await startNode(
    nodeConfig({ id: 1, clusterId: 'day', members, directory: join(scratch, 'node') }),
  );
  await using client = connect(address, { timeoutMs: 60_000 });
  await client.kv.put('first', '');
  const identity = await generateX25519Identity();
  const recipients = [await identityToRecipient(identity)];
  const store = async (name: string, bytes: Uint8Array): Promise<void> =>
    writeFileSync(
      join(backupDirectory, name),
      await buffer((await encodeStream(Readable.from([bytes]), recipients)).bytes),
    );
  const names = new BackupNames(await describeCluster(client), 'main', { isEncrypted: true });
  const [reader, { signal }] = [new LogReader(client), new AbortController()];
  let afterIndex = (await reader.read(undefined, signal)).header.lastIndex;
  mkdirSync(join(backupDirectory, LOG_DIRECTORY), { recursive: true });
  const backup = await fetch(`http://${address}/backup`, { method: 'POST' });
  await store(names.nameAt(Date.now()), new Uint8Array(await backup.arrayBuffer()));
  for (let written = 0; written < count;) {
    for (let at = 0; at < 1_000 && written < count; at++)
      await client.kv.put(`key/${written++ % 1_000}`, 'x'.repeat(200));
    const chunk = await reader.read(afterIndex, signal);
    const { revision: _, commandDigest: __, ...header } = chunk.header;
    const stored = Array.from(chunk.entries(), (entry) => {
      const span = { afterIndex: entry.index - 1, lastIndex: entry.index };
      const name = segmentName({ files: names.prefix, ...span }, recipients);
      return store(join(LOG_DIRECTORY, name), encodeLogChunk({ ...header, ...span }, [entry]));
    });
    await Promise.all(stored);
    afterIndex = header.lastIndex;
  }
  writeFileSync(keyFile, identity);
  await client.close();
  await node.stop();
}
