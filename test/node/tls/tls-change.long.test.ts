/** Certificates are rotated while clients write, and no client notices. */

import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { ClientOptions } from '../../../src/client/options.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';
import { RawClient } from '../raw-client.ts';
import { startSecured } from '../secured-cluster.ts';
import { requestSecurely, TestAuthority } from '../test-authority.ts';

/** Puts one key after another until it is disposed of. */
class Load implements AsyncDisposable {
  written = 0;
  readonly failures: unknown[] = [];
  readonly #stopping = new AbortController();
  readonly #done: Promise<void>;

  constructor(cluster: InProcessCluster, options: ClientOptions = {}) {
    this.#done = this.#write(cluster, options);
  }

  /** Waits until some more writes have been acknowledged. */
  async expectProgress(): Promise<void> {
    const { written } = this;
    await until('more writes', () => this.written > written + 20 || this.failures.length > 0 || undefined);
    expect(this.failures).toEqual([]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort();
    await this.#done;
  }

  async #write(cluster: InProcessCluster, options: ClientOptions): Promise<void> {
    const client = connect(
      cluster.members.map(({ address }) => address),
      options,
    );
    while (!this.#stopping.signal.aborted) {
      await client.kv.put(`key ${this.written % 100}`, 'value').then(
        () => this.written++,
        (error: unknown) => this.failures.push(error),
      );
    }
    await client.close();
  }
}

test('a cluster migrates from plain connections to TLS with rolling restarts, and no write fails', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.start(3);
  const ca = authority.pair.cert;
  const restartAll = async (mode: 'accept' | 'require'): Promise<void> => {
    for (const { id } of cluster.members) {
      await cluster.stop(id);
      await cluster.startNode(id, { tls: authority.node(id, mode) });
      const { address } = cluster.nodes.get(id)!;
      await until(
        'the node is back',
        async () => (await requestSecurely(address, '/ready', { ca }))[0] === 200 || undefined,
      );
    }
  };
  {
    await using plain = new Load(cluster);
    await plain.expectProgress();
    await restartAll('accept');
    await plain.expectProgress();
    const areEncrypted = (): boolean =>
      [...cluster.nodes.values()].every((node) => {
        const { encryptedPeers = 0, plainPeers } = node.status().counts;
        return encryptedPeers === 4 && plainPeers === 0;
      });
    await until('all links between nodes use TLS', () => areEncrypted() || undefined);
  }
  await using secured = new Load(cluster, { tls: { ca } });
  await secured.expectProgress();
  await restartAll('require');
  await secured.expectProgress();
});

test('a cluster rotates from one CA to another without a restart, and no write fails', async () => {
  using first = new TestAuthority('first');
  using second = new TestAuthority('second');
  await using cluster = await startSecured(first, 3);
  const leader = await cluster.leader();
  const both = first.pair.cert + second.pair.cert;
  const files = cluster.members.map(({ id }) => ({ id, tls: first.settings(id) }));
  const reload = (): void => {
    for (const node of cluster.nodes.values()) node.reloadCertificates();
  };
  await using load = new Load(cluster, { tls: { ca: both } });
  const ann = { ca: both, ...first.user('ann') };
  const direct = await RawClient.open(cluster.address(leader), {}, ann);
  const passedOn = await RawClient.open(cluster.address((leader % 3) + 1), { 'kvorum-relay': 'leader' }, ann);

  for (const { tls } of files) writeFileSync(tls.ca, both);
  reload();
  await load.expectProgress();
  for (const { id, tls } of files) second.renew(tls, id);
  reload();
  await load.expectProgress();
  expect([direct.closed, passedOn.closed]).toEqual([undefined, undefined]);
  for (const { tls } of files) writeFileSync(tls.ca, second.pair.cert);
  reload();
  await load.expectProgress();
  expect(await direct.next('goodbye')).toMatchObject({
    code: 'DENIED',
    message: 'the certificate was signed by "first", not by "second"',
  });
  await passedOn.end();
  await load.expectProgress();
});
