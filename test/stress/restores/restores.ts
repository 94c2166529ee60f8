/**
 * `npm run stress -- restores [--kills N] [--restores N] [--seed S]`: runs continuous backup under load while leaders and
 * backup processes are killed. It exits with 1 if a restore to a random revision differs from a model.
 */

import { randomInt } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { runRestores } from './run-restores.ts';

const flags = scriptFlags('stress -- restores', {
  kills: { type: 'string', default: '3' },
  restores: { type: 'string', default: '20' },
  port: { type: 'string', default: String(randomInt(20_000, 30_000)) },
  seed: { type: 'string', default: String(randomInt(2 ** 31)) },
});

const path = mkdtempSync(join(tmpdir(), 'kvorum-restores-'));
console.info(`seed ${flags.seed}; data and logs: ${path}`);
const { changes, segments, restored, problems } = await runRestores({
  path,
  firstPort: Number(flags.port),
  kills: Number(flags.kills),
  restores: Number(flags.restores),
  breaksLocks: false,
  seed: Number(flags.seed),
  say: (line) => console.info(line),
});
console.info(`
changes             ${changes}
log segments        ${segments}
revisions restored  ${restored.length}
problems            ${problems.length}`);
for (const problem of problems) console.error(`wrong: ${problem}`);
if (problems.length > 0) process.exitCode = 1;
