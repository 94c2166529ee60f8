import { readFileSync, writeFileSync } from 'node:fs';
import { createSecureServer, createServer } from 'node:http2';
import { ServerCredentials } from '@grpc/grpc-js';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Client } from '../../src/client/client.ts';
import { join, RemoteService } from '../../src/service/join.ts';
import { requestConfirmation } from '../../src/service/registry/confirmation.ts';
import { clientOf, refusingEndpoint, setUp } from '../client/fixture.ts';
import { CA, writeCertificate } from '../lib/tls/certificate-files.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { cases } from '../support/cases.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { listen, startService } from './fixture.ts';
import { startEcho } from './grpc-fixture.ts';

const GRACED = { service: 'web', id: 'one', heartbeatGraceMs: 600_000, signals: false, noticeMs: 1 };

function remote({ registry }: Client, name = 'web'): RemoteService {
  const service = new RemoteService(name, registry);
  onTestFinished(() => service.close());
  return service;
}

function respond(service: RemoteService): Promise<string> {
  return service.fetch('/').then(
    (response) => response.text(),
    ({ code }: { code: string }) => code,
  );
}

test('a critical instance gets calls exactly if it has a grace period, is the registered one, and was not withdrawn', async () => {
  await using cluster = await InProcessCluster.start(1);
  const store = clientOf([cluster.address(1)]);
  // The instance sends its heartbeats to another cluster, so that this one gets none.
  const { client: elsewhere } = await setUp(1);
  const { place } = await startService({ ...GRACED, store: elsewhere }, (_, response) => response.end('ok'));
  const [registered] = await elsewhere.registry.lookup('web');
  expect(registered?.deregisterAfterMs).toBe(GRACED.heartbeatGraceMs);
  const running = { web: remote(store), other: remote(store, 'other') };
  const faults = ['no-grace', 'other-id', 'other-service', 'drained', 'deleted'];
  const property = fc.property(
    fc.subarray(faults, { maxLength: 2 }),
    fc.boolean(),
    async (chosen, isUndone) => {
      const service = chosen.includes('other-service') ? 'other' : 'web';
      const id = chosen.includes('other-id') ? 'two' : 'one';
      const meta = chosen.includes('no-grace') ? {} : registered!.meta;
      const { registry } = store;
      await registry.registerOnce({ service, id, ...place, meta, ttlMs: 1_000 });
      if (isUndone)
        for (const status of ['draining', 'critical', 'passing'] as const)
          await registry.heartbeat(service, id, { status });
      if (chosen.includes('drained')) await registry.heartbeat(service, id, { status: 'draining' });
      else await registry.heartbeat(service, id, { status: 'critical' });
      await until('the TTL', async () => (await registry.lookup(service))[0]?.status === 'critical');
      if (chosen.includes('deleted')) await registry.deregister(service, id);
      const wanted = chosen.length === 0 ? 'ok' : 'NO_INSTANCE';
      expect(await respond(remote(store, service))).toBe(wanted);
      await until('the running caller', async () => (await respond(running[service])) === wanted);
      await registry.deregister(service, id);
    },
  );
  const examples = [[], ...faults.map((problem) => [problem])].map((each): [string[], boolean] => [
    each,
    true,
  ]);
  await fc.assert(property, { examples, numRuns: examples.length + cases(12) });
});

test.each(['http1', 'h2', 'grpc'] as const)(
  'an instance confirms over %s, with or without TLS, while it is ready',
  async (protocol) => {
    const { client: store } = await setUp(1);
    const directory = temporaryDirectory();
    writeFileSync(`${directory}/ca.pem`, CA.cert);
    const files = writeCertificate(directory, 'web', { hosts: ['127.0.0.1'] });
    const [cert, key] = [readFileSync(files.cert), readFileSync(files.key)];
    const open = {
      http1: () => listen((_, response) => response.end()),
      h2: (isSecure: boolean) =>
        (isSecure ? createSecureServer({ cert, key }) : createServer()).listen(0, '127.0.0.1'),
      grpc: async (isSecure: boolean) =>
        (
          await startEcho(
            'web',
            isSecure
              ? ServerCredentials.createSsl(null, [{ cert_chain: cert, private_key: key }])
              : undefined,
          )
        ).server,
    }[protocol];
    for (const isSecure of [false, true]) {
      let isReady = true;
      const tls = isSecure && protocol === 'http1' ? { ...files, clientCa: `${directory}/ca.pem` } : {};
      await using service = await join(await open(isSecure), {
        ...GRACED,
        store,
        protocol,
        tls,
        ready: () => isReady,
      });
      const [instance] = await store.registry.lookup('web');
      const confirms = (name: string) =>
        requestConfirmation(name, instance!, isSecure ? { ca: CA.cert } : undefined);
      await until('a confirmation', () => confirms('web'));
      expect(await confirms('other')).not.toBe(true);
      isReady = false;
      await service.check();
      await until('a refusal', async () => (await confirms('web')) === false);
      await service.close();
      expect(await confirms('web')).toBeUndefined();
    }
  },
);

test('an instance stops confirming once its credentials are refused', async () => {
  await using cluster = await InProcessCluster.start(1);
  const store = clientOf([cluster.address(1)], { onConnection: () => undefined });
  await using service = await startService({ ...GRACED, store }, (_, response) => response.end());
  const [instance] = await store.registry.lookup('web');
  await until('a confirmation', () => requestConfirmation('web', instance!, undefined));
  await store.auth.addUser('root', { roles: ['admin'], password: 'correct horse' });
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await store.auth.setMode('on');
  await until('a refusal', async () => (await requestConfirmation('web', instance!, undefined)) === false);
  expect(service.isReady).toBe(true);
  expect(warn).toHaveBeenCalledWith(expect.any(String), { code: 'KVORUM_HEARTBEAT_REFUSED' });
});

test('an invalid grace period is refused by its name', async () => {
  await expect(join(createServer(), { ...GRACED, protocol: 'h2', heartbeatGraceMs: 5 })).rejects.toThrow(
    'heartbeatGraceMs must be',
  );
});

test('without a quorum, the first call uses the list of any node', async () => {
  const { cluster, client: store } = await setUp(1);
  await startService({ service: 'web', store }, (_, response) => response.end('ok'));
  cluster.leader = undefined;
  const web = remote(clientOf(cluster.endpoints));
  expect(await until('a response', async () => (await respond(web)) === 'ok')).toBe(true);
  cluster.leader = 1;
});

test('without any node, the error of a call names the registry', async () => {
  const web = remote(clientOf([await refusingEndpoint()], { onConnection: () => undefined }));
  await expect(web.fetch('/')).rejects.toMatchObject({
    code: 'NO_INSTANCE',
    message: expect.stringContaining('the registry could not be read') as string,
  });
});
