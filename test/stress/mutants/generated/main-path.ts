import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The parts of the code map whose files belong to the main path. */
const CODE_MAP_PARTS = [
  /^## The path of a put and its watch$[^]*?^## /m,
  /^- \*\*Linearizable get\.[^]*?^- /m,
];

/** The fast paths, buffers and batches of those files, which the code map does not name there. */
const FAST_PATHS = [
  'src/client/calls/event-batch.ts',
  'src/client/calls/event-buffer.ts',
  'src/client/calls/packed-put.ts',
  'src/core/machine/root/batch/admit-batch.ts',
  'src/core/machine/root/batch/apply-batch.ts',
  'src/core/machine/root/batch/batch-requests.ts',
  'src/core/machine/root/batch/put-encoding.ts',
  'src/core/machine/store/history/open-record.ts',
  'src/core/machine/store/keys/kv-events.ts',
  'src/lib/base/slab.ts',
  'src/lib/codec/entry-writer.ts',
  'src/lib/codec/plain-reader.ts',
  'src/lib/codec/plain-writer.ts',
  'src/lib/process/message-writer.ts',
  'src/node/clients/batch-limits.ts',
  'src/node/clients/frame-batches.ts',
  'src/node/clients/shared-events.ts',
];

/** Returns the source files on the path of a put, a get and a watch. */
export function mainPathFiles(root: string): readonly string[] {
  const codeMap = readFileSync(join(root, 'src/README.md'), 'utf8');
  const listed = CODE_MAP_PARTS.flatMap((part) => {
    const files = part.exec(codeMap)?.[0].match(/src\/[\w/-]+\.ts/g);
    if (!files) throw new Error(`src/README.md lists no files in ${part}`);
    return files;
  });
  return [...new Set([...listed, ...FAST_PATHS])].sort();
}
