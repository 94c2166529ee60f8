/** The process of `besidePacedPuts`. It sends one message when its load begins, and the result after it is told to stop. */

import { connect } from '../../src/client/client.ts';
import { VALUE } from '../benchmarks/keys.ts';
import { runAll } from './closed-load.ts';
import { runPaced } from './paced-load.ts';

const WARM_UP_PUTS = 300;

const [perSecond, ...endpoints] = process.argv.slice(2);
const write = endpoints[0]?.startsWith('postgres:') === true ? await postgresWriter() : kvorumWriter();
const put = async (at: number): Promise<void> => void (await write(`others/${at % 100}`));
let isOver = false;
process.once('message', () => (isOver = true));
process.once('disconnect', () => process.exit());
await runAll(put, { inFlight: 1, count: WARM_UP_PUTS });
process.send?.('started');
process.send?.(await runPaced(put, Number(perSecond), () => isOver));

function kvorumWriter(): (key: string) => Promise<unknown> {
  const client = connect(endpoints);
  return (key) => client.kv.put(key, VALUE);
}

async function postgresWriter(): Promise<(key: string) => Promise<unknown>> {
  const { Pool } = await import('pg');
  const pool = new Pool({ connectionString: endpoints[0] });
  await pool.query('CREATE TABLE IF NOT EXISTS others (key text PRIMARY KEY, value bytea)');
  return (key) =>
    pool.query('INSERT INTO others VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2', [key, VALUE]);
}
