import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import { pageUrl, serveDashboard } from '../../../src/apps/dashboard/serve-dashboard.ts';
import { connect } from '../../../src/client/client.ts';
import { requestSecurely, writeCertificate } from '../../lib/tls/certificate-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('with a certificate, the dashboard redirects browsers to HTTPS before it asks for a password', async () => {
  const certificate = writeCertificate(temporaryDirectory(), 'own', { hosts: ['localhost'] });
  const options = { connect: () => connect('127.0.0.1:1'), guide: GATEWAY_GUIDE, signals: false };
  const dashboard = await serveDashboard({ ...options, certificate });
  onTestFinished(() => dashboard.close());
  const { port, protocol } = new URL(dashboard.url);
  expect(protocol).toBe('https:');
  const [plain] = (await once(get(`http://127.0.0.1:${port}/?q=a`), 'response')) as [IncomingMessage];
  expect([plain.statusCode, plain.headers.location]).toEqual([308, `https://127.0.0.1:${port}/?q=a`]);
  plain.resume();
  expect((await requestSecurely(port, 'localhost')).body).toContain('<title>Kvorum</title>');
  await expect(serveDashboard({ ...options, certificate: { cert: 'missing' } })).rejects.toThrow(/missing/);
});

test('a browser on the same host can open the printed URL', () => {
  expect(pageUrl('http', { address: '0.0.0.0', port: 7_490 })).toBe('http://localhost:7490/');
  expect(pageUrl('http', { address: '::1', port: 7_490 })).toBe('http://[::1]:7490/');
});
