/** Runs unmodified etcd clients against Kvorum. */

import { execFile, spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdFixture } from '../../../apps/etcd/etcd-fixture.ts';
import { buildGoProgram } from '../../../support/build-go-program.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { runPython } from '../consul/run-python.ts';
import { RealEtcd } from './real-etcd.ts';

/** etcdctl commands in order, each with its standard input. */
const COMMANDS: readonly (readonly [string, string?])[] = [
  ['put a 1'],
  ['put a 2 --prev-kv'],
  ['put b', 'from the input'],
  ['put dir/x 1'],
  ['put dir/y 2'],
  ['get a'],
  ['get a --print-value-only'],
  ['get none'],
  ['get dir/ --prefix'],
  ['get dir/ --prefix --keys-only --order=DESCEND --sort-by=CREATE --limit=1'],
  ['get a c'],
  ['get b --from-key --count-only -w fields'],
  ['get'],
  ['txn', 'value("a") = "2"\n\nput a 3\nget a\n\nget b\n\n'],
  ['txn', 'mod("none") > "0"\n\nput a 4\n\ndel dir/x\nget dir/ --prefix\n\n'],
  ['txn', '\nput a 1\nput a 2\n\n\n'],
  ['del none'],
  ['del dir/ --prefix --prev-kv'],
  ['lease grant 100'],
  ['lease grant 99999999999'],
  ['lease revoke 1234'],
  ['lease timetolive 1234 --keys'],
  ['put k v --lease=1234'],
  ['lease keep-alive --once 1234'],
  ['lock name echo held'],
  ['get a --rev=99999'],
  ['compaction 99999'],
  ['endpoint health'],
  ['alarm list'],
  ['role add reader'],
  ['role add reader'],
  ['role grant-permission reader read dir/ --prefix=true'],
  ['role grant-permission reader write a'],
  ['role get reader'],
  ['role get none'],
  ['user add ann:secret'],
  ['user grant-role ann reader'],
  ['user get ann'],
  ['user revoke-role ann reader'],
  ['user delete ann'],
  ['user delete ann'],
  ['role delete reader'],
];

interface EtcdctlOutput {
  readonly status: number | null;
  readonly output: string;
}

async function etcdctl(address: string, words: string, input = ''): Promise<EtcdctlOutput> {
  const env = { ...process.env, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: `http://${address}` };
  const running = spawn('etcdctl', words.split(' '), { env });
  running.stdin.end(input);
  const ended = new Promise<number | null>((resolve) => {
    running.once('close', resolve);
  });
  const parts = await Promise.all([text(running.stdout), text(running.stderr)]);
  return { status: await ended, output: plain(parts.join('')) };
}

/** Masks what differs between runs: ids, revisions, times and addresses. */
function plain(output: string): string {
  return output
    .replaceAll(/127\.0\.0\.1:\d+/g, 'ADDRESS')
    .replaceAll(/took = \S+/g, 'took = TIME')
    .replaceAll(/"(ClusterID|MemberID|Revision|RaftTerm)" : \d+/g, '"$1" : NUMBER')
    .replaceAll(/^\{"level".*"error":"(.*?)"\}$/gm, '$1')
    .replaceAll(/[0-9a-f]{16}/g, 'ID');
}

test('etcdctl prints the same output as with real etcd', async () => {
  await using etcd = await RealEtcd.start();
  const kvorum = await EtcdFixture.start();
  const differences: unknown[] = [];
  for (const [words, input] of COMMANDS) {
    const [theirs, own] = await Promise.all(
      [etcd, kvorum].map(({ address }) => etcdctl(address, words, input)),
    );
    if (JSON.stringify(theirs) !== JSON.stringify(own)) differences.push({ words, theirs, own });
  }
  expect(differences).toEqual([]);
});

/** Two members of one PostgreSQL cluster, driven through Patroni's etcd class and the JSON gateway. */
const PATRONI = `
import sys, threading, time
from patroni.dcs.etcd3 import Etcd3

def member(name):
    return Etcd3({'name': name, 'scope': 'shop', 'ttl': 30, 'retry_timeout': 10, 'loop_wait': 10,
                  'host': '127.0.0.1:' + sys.argv[1]})

def data(name, role):
    return {'role': role, 'state': 'running', 'api_url': 'http://127.0.0.1:1/patroni',
            'conn_url': 'postgres://127.0.0.1:5432/postgres', 'name': name}

def until(holds):
    for _ in range(100):
        if holds(): return True
        time.sleep(0.1)

one, two = member('one'), member('two')
assert one.initialize(create_new=True, sysid='7') and not two.initialize(create_new=True, sysid='8')
assert one.touch_member(data('one', 'master')) and two.touch_member(data('two', 'replica'))
assert one.attempt_to_acquire_leader()
assert not two.attempt_to_acquire_leader()
assert until(lambda: len(two.get_cluster().members) == 2 and two.get_cluster().leader)
cluster = two.get_cluster()
assert cluster.leader.name == 'one' and cluster.initialize == '7', cluster
assert sorted(m.name for m in cluster.members) == ['one', 'two'], cluster.members

# A watch ends when the leader hands over.
woken = []
def wait():
    began = time.time()
    while two.get_cluster().leader and time.time() - began < 20: two.watch(None, 5)
    woken.append(time.time() - began)
thread = threading.Thread(target=wait)
thread.start()
assert one.manual_failover('one', 'two')
one.get_cluster()
one.delete_leader()
thread.join()
assert woken[0] < 15, woken
assert two.attempt_to_acquire_leader()
assert until(lambda: one.get_cluster().leader and one.get_cluster().leader.name == 'two')
assert two.update_leader(42)
assert until(lambda: one.get_cluster().last_lsn == 42)
assert one.delete_cluster()
print('fine')
import os
sys.stdout.flush()
os._exit(0)
`;

test("Debian's Patroni elects a leader, fails over and watches", async () => {
  const { address } = await EtcdFixture.start();
  expect(await runPython(PATRONI, address.split(':')[1] ?? '')).toBe('fine\n');
});

const PYTHON = `
import sys, etcd3
client = etcd3.client(host='127.0.0.1', port=int(sys.argv[1]))
events, cancel = client.watch_prefix('p/')
lease = client.lease(60)
client.put('p/a', 'one', lease)
client.put('p/b', 'two')
assert [(m.key, v) for v, m in client.get_prefix('p/')] == [(b'p/a', b'one'), (b'p/b', b'two')]
assert [next(events).key for _ in range(2)] == [b'p/a', b'p/b']
cancel()
with client.lock('name', ttl=10) as lock:
    assert lock.is_acquired()
done, _ = client.transaction(compare=[client.transactions.value('p/a') == 'one'],
                             success=[client.transactions.delete('p/b')], failure=[])
assert done and client.get('p/b') == (None, None)
lease.revoke()
assert client.get('p/a') == (None, None)
print('fine')
`;

test("Debian's Python client reads, writes, watches and locks", async () => {
  const { address } = await EtcdFixture.start();
  expect(await runPython(PYTHON, address.split(':')[1] ?? '')).toBe('fine\n');
});

test("the mutex of Debian's Go client excludes, and its election hands over", async () => {
  const program = await buildGoProgram('test/system/peers/etcd/concurrency.go');
  const { address } = await EtcdFixture.start();
  const { stdout } = await promisify(execFile)(program, [address]);
  expect(stdout).toBe(
    "counter: 40\nleader: ann\nleader: ann again\nleader: bob\nleader: ann after bob's session\n",
  );
});

test('CoreDNS serves a record from the store', async () => {
  const { server, store } = await EtcdFixture.start();
  await store.kv.put('/skydns/test/web', JSON.stringify({ host: '192.0.2.7' }));
  const [port] = await freePorts(1);
  const file = join(temporaryDirectory(), 'Corefile');
  writeFileSync(file, `test:${port} {\n bind 127.0.0.1\n etcd {\n  endpoint ${server.url}\n }\n}\n`);
  const coredns = spawn('coredns', ['-conf', file], { stdio: 'ignore' });
  const closed = once(coredns, 'close');
  onTestFinished(async () => {
    coredns.kill('SIGKILL');
    await closed;
  });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${port}`]);
  expect(await until('a record', () => resolver.resolve4('web.test').catch(() => undefined))).toEqual([
    '192.0.2.7',
  ]);
});

/** Runs kubeadm's preflight checks. A missing runtime socket and a dry run keep it from pulling images or changing the host. */
function preflight(endpoint: string): Promise<string> {
  const directory = temporaryDirectory();
  const file = join(directory, 'kubeadm.yaml');
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const documents = [
    {
      apiVersion,
      kind: 'InitConfiguration',
      localAPIEndpoint: { advertiseAddress: '192.0.2.1' },
      nodeRegistration: {
        name: 'localhost',
        criSocket: `unix://${directory}/none`,
        imagePullPolicy: 'Never',
      },
    },
    {
      apiVersion,
      kind: 'ClusterConfiguration',
      kubernetesVersion: 'v1.34.0',
      etcd: { external: { endpoints: [endpoint] } },
    },
  ];
  writeFileSync(file, documents.map((each) => JSON.stringify(each)).join('\n---\n'));
  const args = [
    'init',
    'phase',
    'preflight',
    '--dry-run',
    '--ignore-preflight-errors=all',
    '-v=1',
    '--config',
    file,
  ];
  const env = { ...process.env, KUBEADM_INIT_DRYRUN_DIR: directory };
  return new Promise((resolve) => {
    execFile('kubeadm', args, { env }, (_, stdout, stderr) => resolve(stdout + stderr));
  });
}

test("kubeadm's preflight check accepts the server as an external etcd", async () => {
  const { server } = await EtcdFixture.start();
  const output = await preflight(server.url);
  expect(output).toContain('validating the external etcd version');
  expect(output).not.toContain('ExternalEtcdVersion');
});
