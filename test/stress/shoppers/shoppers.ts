/**
 * `npm run stress -- shoppers [--shoppers N] [--carts N] [--pieces N] [--kills N] [--seed S]`: runs real nodes and shop
 * processes while many shoppers compete for a small stock and leaders are killed. It exits with 1 if a unit was sold
 * twice or a customer was charged twice.
 */

import { randomInt } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { runShoppers } from './run-shoppers.ts';

const flags = scriptFlags('stress -- shoppers', {
  shoppers: { type: 'string', default: '200' },
  carts: { type: 'string', default: '50' },
  pieces: { type: 'string', default: '100' },
  kills: { type: 'string', default: '20' },
  seed: { type: 'string', default: String(randomInt(2 ** 31)) },
});

const path = mkdtempSync(join(tmpdir(), 'kvorum-shoppers-'));
const stock = Number(flags.pieces);
const result = await runShoppers({
  path,
  firstPort: randomInt(20_000, 30_000),
  shoppers: Number(flags.shoppers),
  carts: Number(flags.carts),
  stock,
  kills: Number(flags.kills),
  seed: Number(flags.seed),
  say: (line) => console.info(line),
});
const { carts, killed, repetitions, sold, chargedTwice, problems } = result;
console.info(`
carts               ${carts}
leaders killed      ${killed}
requests repeated   ${repetitions}
pieces sold         ${sold} of ${stock}
charged twice       ${chargedTwice}`);
for (const problem of problems) console.error(`wrong: ${problem}`);
if (problems.length > 0 || sold !== stock) process.exitCode = 1;
console.info(`data and logs: ${path}`);
