/** `why slow` on three real nodes names the cause while it lasts, and no longer afterwards. */

import { expect, test } from 'vitest';
import { op } from '../../../src/index.ts';
import { run } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { startTlsProxy } from '../../client/tls-proxy.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { SyncTracer } from '../../stress/faults/sync-tracer.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from './process-cluster.ts';

const cluster = ProcessCluster.forAll(3);
const CLICKS = Array.from({ length: 5_000 }, (_, at) => op.put(`clicks/${at}`, 'x', { ttlMs: 3_600_000 }));

/** Repeats a call in some loops, until the result is disposed of. */
function repeat(loops: number, call: () => Promise<unknown>): AsyncDisposable {
  const stopped = new AbortController();
  const running = Array.from({ length: loops }, async () => {
    while (!stopped.signal.aborted) await call();
  });
  return {
    async [Symbol.asyncDispose]() {
      stopped.abort();
      await Promise.all(running);
    },
  };
}

async function whySlow(...flags: string[]): Promise<{ readonly answer: string; readonly next?: string }> {
  const { stdout } = await run(['why', 'slow', '--json', '--timeout=60s', ...flags], {
    endpoints: cluster().endpoints,
  });
  return JSON.parse(stdout) as { answer: string };
}

function untilFinding(pattern: RegExp, advice = ''): Promise<unknown> {
  return until(`${String(pattern)} ${advice}`, async () => {
    const { answer, next = '' } = await whySlow();
    return pattern.test(answer) && next.includes(advice);
  });
}

test.each(['directly', 'through a follower'])(
  'it names a client that connects %s, with its prefix and a quota',
  async (way) => {
    const { endpoints } = cluster();
    using authority = new TestAuthority();
    // A client that connects through a proxy cannot use the leader's own address, so the follower relays it.
    const proxy = await startTlsProxy(
      endpoints[(await cluster().leader()) % 3]!,
      authority.issue({ hosts: ['127.0.0.1'] }),
    );
    const web = clientOf(endpoints, { name: 'web' });
    const report =
      way === 'directly'
        ? clientOf(endpoints, { name: 'report' })
        : clientOf([proxy], { name: 'report', tls: { ca: authority.pair.cert } });
    await using _light = repeat(1, () => web.kv.put('probe', 'x'));
    {
      await using _heavy = repeat(3, () => report.txn().do(CLICKS).commit());
      // While the nodes warm up, the requests may be too few for a quota.
      await untilFinding(
        /^The client "report" \(anonymous at 127\.0\.0\.1\) takes .* txn clicks\/\./,
        'npx kvorum quota user',
      );
      expect((await whySlow('--threshold=10s')).answer).not.toContain('report');
    }
    expect((await whySlow()).answer).not.toContain('report');
  },
);

test('it names a slow disk, and not the client that waits for it', async () => {
  const id = ((await cluster().leader()) % 3) + 1;
  const web = clientOf(cluster().endpoints, { name: 'web' });
  await using _light = repeat(1, () => web.kv.put('probe', 'x'));
  const { pid } = await web.status(cluster().endpoints[id - 1]!);
  // A node leaves its syncs to another thread once they are slow.
  const tracer = await SyncTracer.attach(pid, { kind: 'delay', delayMs: 60, isOfAllThreads: true });
  try {
    await untilFinding(new RegExp(`^n${id} is slow: .*disk`));
  } finally {
    await tracer.detach();
  }
});
