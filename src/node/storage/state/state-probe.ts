/** Reads a whole LevelDB database in a separate process, since some corruption causes a SIGABRT that cannot be caught. */

import { Level } from 'level';
import { present } from '../../../lib/base/assert.ts';

const directory = present(process.argv[2], 'the directory is given as an argument');
const level = new Level<string, Uint8Array>(directory, { createIfMissing: false });
try {
  await level.open();
  const iterator = level.iterator({ keyEncoding: 'utf8', valueEncoding: 'view', fillCache: false });
  while ((await iterator.nextv(1000)).length > 0);
  await iterator.close();
  await level.close();
} catch {
  // Only a crash matters here: the node detects and reports other corruption when it reads the database itself.
  process.exitCode = 1;
}
