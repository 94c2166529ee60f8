/** Runs the key commands of etcdctl, consul and redis-cli with the real tool and with Kvorum, from the same keys. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { startConsul } from './consul/start-consul.ts';
import { RealEtcd } from './etcd/real-etcd.ts';

const SEED = { ka: 'va', 'ka/b': 'vb', 'ka/c/d': 'vd', kab: 've', kn: '10', kz: 'vz' };
const INPUT = 'from stdin';

interface Peer {
  /** Runs the tool, and returns its output. */
  readonly tool: (words: readonly string[]) => Promise<string>;
  readonly reset: () => Promise<unknown>;
  /** Returns each key as `key=value`, followed by ` expires` if it has a TTL. */
  readonly dump: () => Promise<readonly string[]>;
  /** Key of the seed that has a TTL. */
  readonly expiring?: string;
}

/** Lines, separated by semicolons, by what their output has in common with the tool's. All must leave the same keys. */
type Lines = Readonly<Partial<Record<keyof typeof OUTPUT | 'refused', string>>>;

const OUTPUT = { keys: /\bk[anz][a-z/]*/g, values: /\bv[a-z]\b/g, numbers: /-?\d+/g, nothing: /\0/g };

function output(program: string, words: readonly string[], env: object = {}): Promise<string> {
  const child = spawn(program, words, { env: { ...process.env, ...env }, stdio: ['pipe', 'pipe', 'ignore'] });
  child.stdin.on('error', () => undefined).end(INPUT);
  return text(child.stdout);
}

async function compare(peer: Peer, lines: Lines, { isSorted = true } = {}): Promise<void> {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  const { kv } = clientOf(endpoints);
  const file = `${temporaryDirectory()}/file`;
  writeFileSync(file, 'from a file');
  for (const [kind, list] of Object.entries(lines))
    for (const line of list.split(/;\s+/)) {
      await Promise.all([peer.reset(), kv.deletePrefix('k')]);
      for (const [key, value] of Object.entries(SEED))
        await kv.put(key, value, key === peer.expiring ? { ttlMs: 900_000 } : {});
      const words = line.replace('FILE', file).split(' ');
      const { status, stdout } = await run(words, { endpoints, input: INPUT });
      const theirs = kind === 'refused' ? '' : await peer.tool(words);
      const extractOutput = (printed: string): readonly string[] => {
        const found = printed.match(OUTPUT[kind as keyof typeof OUTPUT] ?? OUTPUT.keys) ?? [];
        return isSorted ? found : found.toSorted();
      };
      const { entries } = await kv.range({ prefix: '' });
      const stored = entries.map((each) => `${each.key}=${each.text()}${each.expires ? ' expires' : ''}`);
      expect
        .soft({ line, isRefused: status === 2, shown: extractOutput(stdout), stored: stored.toSorted() })
        .toEqual({
          line,
          isRefused: kind === 'refused',
          shown: extractOutput(theirs),
          stored: (await peer.dump()).toSorted(),
        });
    }
}

function decode(base64: string | null = ''): string {
  return Buffer.from(base64 ?? '', 'base64').toString();
}

test('redis-cli', async () => {
  const port = String(await freePorts(1));
  const server = spawn('redis-server', ['--bind', '127.0.0.1', '--port', port, '--save', ''], {
    cwd: temporaryDirectory(),
    stdio: 'ignore',
  });
  onTestFinished(async () => {
    if (server.kill()) await once(server, 'exit');
  });
  const tool = (words: readonly string[]) => output('redis-cli', ['-p', port, ...words]);
  await until('Redis', async () => (await tool(['ping'])) === 'PONG\n');
  const reset = "redis.call('flushdb') redis.call('mset', unpack(ARGV)) redis.call('expire', 'kn', 900)";
  const dump = `local all = {} for at, key in ipairs(redis.call('keys', '*')) do
    all[at] = key .. '=' .. redis.call('get', key) .. (redis.call('ttl', key) > 0 and ' expires' or '') end return all`;
  const peer = {
    tool,
    expiring: 'kn',
    reset: () => tool(['eval', reset, '0', ...Object.entries(SEED).flat()]),
    dump: async () => (await tool(['eval', dump, '0'])).trim().split('\n'),
  };
  const lines = {
    keys: 'KEYS *; keys ka/*; scan 0; scan 0 count 99; scan 0 match ka*; scan 0 match ka* count 99; --scan; --scan --pattern ka/*',
    values: 'GET ka; MGET ka ky kz; getdel ka; getset ka x; getset kn 1; SET ka x GET',
    numbers:
      'dbsize; exists ka ka ky; INCR kn; decr ky; incrby kn -3; decrby kn 5; DECRBY kn -5; DEL ka kz; unlink ka ky',
    nothing: `SET ka -; SET ka @FILE EX 900; getset ka -; setnx ky @FILE; setex ka 900 -; psetex ka 900000 @FILE;
      SET ka -x EX 900; SET ka -h; SET ka -Version; SET ka -5; SET ka x NX; SET ky -x NX PX 900000; SET kn 1;
      SET kn 1 KEEPTTL; SET ky 1 KEEPTTL; setnx ka x; setnx ky -x; setex ka 900 -x; psetex ka 900000 -x; expire ka 900;
      expire ky 900; pexpire ka 900000; pttl kn`,
    refused: String.raw`keys ka; scan 0 match ka/; scan 0 match ka; keys k?; keys k\a*; SET ky x XX; expire kn 5 NX; expire ka 0; INCR ka; mset ka 1`,
  };
  await compare(peer, lines, { isSorted: false });
});

test('etcdctl', async () => {
  await using etcd = await RealEtcd.start();
  const tool = (words: readonly string[]) => output('etcdctl', ['--endpoints', etcd.address, ...words]);
  const post = async (path: string, body: object): Promise<unknown> =>
    (
      await fetch(`http://${etcd.address}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) })
    ).json();
  const all = { key: 'AA==', range_end: 'AA==' };
  const reset = async (): Promise<void> => {
    await post('deleterange', all);
    for (const [key, value] of Object.entries(SEED))
      await post('put', { key: btoa(key), value: btoa(value) });
  };
  const dump = async (): Promise<readonly string[]> => {
    const { kvs = [] } = (await post('range', all)) as { kvs?: { key: string; value?: string }[] };
    return kvs.map(({ key, value }) => `${decode(key)}=${decode(value)}`);
  };
  await compare(
    { tool, reset, dump },
    {
      keys: `get ka --prefix; get --prefix --keys-only ka/; get kab --from-key; get ka --from-key=false --keys-only; get ka --prefix --limit 0;
      get ka --prefix --order DESCEND --sort-by KEY --limit 2; get ka --from-key --rev 0 --limit=0; get ka --prefix --consistency s`,
      values:
        'get ka --print-value-only; get ka --prefix --print-value-only; put ka x --prev-kv; del ka --prev-kv',
      nothing: `del ka/ --prefix; del kab --from-key; del kab --from-key=false; put ka x --ignore-lease; put ky x --ignore-lease;
      put ka --prev-kv -- @FILE`,
      refused: `get ka kz --keys-only; del ka kz -w json; put ka @FILE --prev-kv; put ka - --ignore-lease;
      put ka --ignore-value; get ka --prefix --sort-by MODIFY; del ka --from-key=0; watch ka kz --rev 1`,
    },
  );
});

test('consul', async () => {
  const url = await startConsul();
  const tool = (words: readonly string[]) => output('consul', words, { CONSUL_HTTP_ADDR: url });
  const reset = async (): Promise<void> => {
    await fetch(`${url}/v1/kv/?recurse`, { method: 'DELETE' });
    for (const [key, body] of Object.entries(SEED))
      await fetch(`${url}/v1/kv/${key}`, { method: 'PUT', body });
  };
  const dump = async (): Promise<readonly string[]> => {
    const found = (await (await fetch(`${url}/v1/kv/?recurse`)).json()) as {
      Key: string;
      Value: string | null;
    }[];
    return found.map(({ Key, Value }) => `${Key}=${decode(Value)}`);
  };
  await compare(
    { tool, reset, dump },
    {
      // `kv get -keys -recurse` lists all levels, as current releases of Consul do. Consul 1.7 ignores that `-recurse`.
      keys: 'kv get -recurse ka; kv get -keys ka/; kv get -keys; kv get -detailed ka; kv export ka/; kv export',
      values: 'kv get ka; kv get -stale ka; kv get -recurse=false ka; kv get -recurse=true ka',
      nothing: `kv put ka -; kv put ka @FILE; kv put ka -h; kv put -cas -modify-index=1 ka x; kv put -cas -modify-index 1 ka -x; kv delete ka;
      kv delete -recurse ka/; kv delete -recurse=false ka; kv delete -cas -modify-index=1 ka`,
      refused:
        'kv get /ka; kv delete -recurse /; kv put -cas ka x; kv delete -cas ka; kv put -base64 ka eA==; kv put -acquire ka x',
    },
  );
});
