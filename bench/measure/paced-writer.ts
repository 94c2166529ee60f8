/** The process of `besidePacedPuts`. It sends one message when its load begins, and the result after it is told to stop. */

import { connect } from '../../src/client/client.ts';
import { VALUE } from '../benchmarks/keys.ts';
import { runAll } from './closed-load.ts';
import { runPaced } from './paced-load.ts';

const WARM_UP_PUTS = 300;

type Call = (key: string, kind: 'put' | 'get') => Promise<unknown>;

const [perSecond, getEvery, ...endpoints] = process.argv.slice(2);
const [scheme] = endpoints[0]?.split(':') ?? [];
const call =
  scheme === 'postgres' ? await postgresWriter() : scheme === 'http' ? await etcdCaller() : kvorumCaller();
const operation = async (at: number): Promise<void> => {
  await call(`others/${at % 100}`, (at + 1) % Number(getEvery) === 0 ? 'get' : 'put');
};
let isFinished = false;
process.once('message', () => (isFinished = true));
process.once('disconnect', () => process.exit());
await runAll(operation, { inFlight: 1, count: WARM_UP_PUTS });
process.send?.('started');
process.send?.(await runPaced(operation, Number(perSecond), () => isFinished));

function kvorumCaller(): Call {
  const { kv } = connect(endpoints);
  return (key, kind) => (kind === 'get' ? kv.get(key) : kv.put(key, VALUE));
}

async function etcdCaller(): Promise<Call> {
  const [{ Etcd3 }, { NO_CIRCUIT_BREAKER }] = await Promise.all([
    import('etcd3'),
    import('../targets/etcd.ts'),
  ]);
  const client = new Etcd3({ hosts: endpoints, faultHandling: NO_CIRCUIT_BREAKER });
  return (key, kind) =>
    kind === 'get' ? client.get(key).exec() : client.put(key).value(Buffer.from(VALUE)).exec();
}

async function postgresWriter(): Promise<Call> {
  const { Pool } = await import('pg');
  const pool = new Pool({ connectionString: endpoints[0] });
  await pool.query('CREATE TABLE IF NOT EXISTS others (key text PRIMARY KEY, value bytea)');
  return (key) =>
    pool.query('INSERT INTO others VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2', [key, VALUE]);
}
