/** No known input reaches a boundary, so these tests plant an exception in the code that reads it. */

import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { TLSSocket } from 'node:tls';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { GatewayServer } from '../../../src/apps/gateway/gateway-server.ts';
import { openServer } from '../../../src/apps/shared/open-server.ts';
import { SERVER_LIMITS } from '../../../src/apps/shared/server-limits.ts';
import { InvariantError } from '../../../src/lib/base/assert.ts';
import { ConnectionBoundary } from '../../../src/lib/process/connection-boundary.ts';
import { ClientHub } from '../../../src/node/clients/client-hub.ts';
import { NodeTls } from '../../../src/node/tls/node-tls.ts';
import { BuiltInRoutes } from '../../../src/service/server/built-in-routes.ts';
import { startWithSettings } from '../../apps/gateway/https/https-fixture.ts';
import { clientOf, setUp } from '../../client/fixture.ts';
import { startSecured } from '../../node/secured-cluster.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { startService, urlOf } from '../../service/fixture.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { requestSecurely, writeCertificate } from '../tls/certificate-files.ts';

afterEach(() => void vi.restoreAllMocks());

function bug(): never {
  throw new TypeError('planted');
}

async function expectOneFailure(request: () => Promise<{ readonly status: number }>) {
  await expect(request()).rejects.toThrow(/hang up|ECONNRESET|EPIPE|fetch failed/);
  expect((await request()).status).toBe(200);
}

test("a boundary closes each connection, reports once per interval, and passes on an application's error", () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const [onError, destroy] = [vi.fn(), vi.fn()];
  const boundary = new ConnectionBoundary({ onError });
  for (const ms of [0, 1, 9_999, 10_000]) {
    now.mockReturnValue(ms);
    boundary.run({ remoteAddress: `${ms}`, destroy }, bug);
  }
  expect(() => boundary.intercept({ destroy }, bug, (emit) => emit())).toThrow('planted');
  expect(onError.mock.calls.map(([, address]) => address)).toEqual(['0', '10000']);
  expect(destroy).toHaveBeenCalledTimes(4);
});

test('a node survives an exception in a handshake, an upgrade or a frame, but not a failed assertion', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 1);
  await cluster.leader();
  const fail = vi.spyOn(ConnectionBoundary.prototype, 'fail');
  vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate').mockImplementationOnce(bug);
  vi.spyOn(NodeTls.prototype, 'checkConnection').mockImplementationOnce(bug);
  vi.spyOn(ClientHub.prototype, 'onRequest').mockImplementationOnce(bug);
  await clientOf([cluster.address(1)], { tls: { ca: authority.pair.cert } }).kv.put('a', '1');
  expect(fail).toHaveBeenCalledTimes(3);
  expect(cluster.logged('connection failed')[0]).toMatchObject({ message: 'TypeError: planted' });
  const boundary = fail.mock.contexts[0] as ConnectionBoundary;
  expect(() => boundary.report(new InvariantError('the records are intact'))).toThrow(InvariantError);
});

test('a gateway survives an exception in a handshake, or in a request of either HTTP version', async () => {
  captureWarnings();
  const certificate = writeCertificate(temporaryDirectory(), 'a', { hosts: ['a.example'] });
  const { port } = await startWithSettings({}, { certificate });
  const request = () => requestSecurely(port, 'a.example', { path: '/livez' });
  vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate').mockImplementationOnce(bug);
  await expectOneFailure(request);
  vi.spyOn(GatewayServer.prototype, 'take').mockImplementationOnce(bug).mockImplementationOnce(bug);
  const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => undefined);
  session
    .request({ ':path': '/livez' })
    .on('error', () => undefined)
    .resume();
  await new Promise((resolve) => session.once('close', resolve));
  await expectOneFailure(request);
});

test('a joined service survives an exception before its handler', async () => {
  captureWarnings();
  const service = await startService({ service: 'a', store: (await setUp(1)).client }, (_, response) =>
    response.end(),
  );
  vi.spyOn(BuiltInRoutes.prototype, 'find').mockImplementationOnce(bug);
  await expectOneFailure(() => probe(urlOf(service)));
});

test('the server of an API survives a handler that rejects', async () => {
  captureWarnings();
  const [port = 0] = await freePorts(1);
  const read = vi.fn().mockRejectedValueOnce(new TypeError('planted'));
  const server = await openServer(async (_, response) => void response.end(await read()), {
    host: '127.0.0.1',
    port,
    limits: SERVER_LIMITS,
  });
  onTestFinished(async () => {
    await once(server.close(), 'close');
  });
  await expectOneFailure(() => probe(`http://127.0.0.1:${port}`));
});
