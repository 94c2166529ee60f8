/**
 * `npm run stress -- maintenance [--mib 128]`: runs each kind of maintenance on a node whose documents on disk exceed its
 * `stateBytesMax`, and again with twice as many documents. It fails if a peak of memory grows with them.
 */

import { scriptFlags } from '../../../bench/script-flags.ts';
import { MaintainedNode } from './maintained-node.ts';

/** Share of the added bytes by which a peak may differ, since batches end at different points. */
const GROWTH_MAX = 1 / 4;

const flags = scriptFlags('stress -- maintenance', {
  mib: { type: 'string', default: '128' },
  port: { type: 'string', default: '27940' },
});
const mib = Number(flags.mib);
const [smaller, larger] = [await measure(mib), await measure(2 * mib)];
console.info(`\nPeaks of live memory, with ${mib} and ${2 * mib} MiB of documents:`);
for (const [name, before] of smaller) {
  const after = larger.get(name) ?? Infinity;
  const grows = after - before > GROWTH_MAX * mib;
  console.info(`${name.padEnd(36)} ${before} and ${after} MiB${grows ? ': it grows' : ''}`);
  if (grows) process.exitCode = 1;
}

async function measure(documentsMib: number): Promise<ReadonlyMap<string, number>> {
  await using node = await MaintainedNode.create(Number(flags.port), documentsMib);
  await node.fill();
  await node.measure('erasure', () => node.erase());
  await node.measure('backup', () => node.backUp());
  await node.measure('snapshot', () => node.sendSnapshot());
  await node.measure('index build', () => node.buildIndex());
  const revisions = await node.whileShipping(() => node.measure('drop', () => node.drop()));
  await node.measure('undo', () => node.undo(revisions));
  await node.measure('backup beside a drop', () => node.backUp(() => node.drop()));
  await node.fill();
  await node.measure('backup beside an erasure', () => node.backUp(() => node.erase(), { isAborted: true }));
  await node.measure('snapshot beside a drop', () => node.sendSnapshot(() => node.drop()));
  return node.peaks;
}
