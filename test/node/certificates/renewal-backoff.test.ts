import { X509Certificate } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { CertificateRenewer } from '../../../src/node/certificates/certificate-renewer.ts';

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;

const unreachable = (): Promise<never> => Promise.reject(new Error('no node answers'));

/** Returns the longest backoff between failed attempts, for a one-year certificate issued this many days ago. */
async function longestBackoff(daysAgo: number): Promise<number> {
  vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const from = new Date(Date.now() - daysAgo * DAY_MS);
  const certificate = new X509Certificate(
    issueCertificate(createAuthority({ name: 'test' }), { from, days: 365 }).cert,
  );
  const tries: number[] = [];
  const events = new EventEmitter();
  const renewal = new CertificateRenewer({
    file: '/nowhere/node.pem',
    tls: { certificate, authorities: [], reload: () => undefined },
    handler: { authority: unreachable, sign: unreachable },
    log: {
      info: () => undefined,
      error: () => undefined,
      warn: () => {
        tries.push(Date.now());
        events.emit('try');
      },
    },
  });
  while (tries.length < 20) {
    const tried = once(events, 'try');
    await vi.advanceTimersToNextTimerAsync();
    await tried;
  }
  renewal.close();
  return Math.max(...tries.slice(1).map((timeMs, at) => timeMs - (tries[at] ?? 0)));
}

test('a node whose certificate has expired requests a new one every few seconds', async () => {
  expect(await longestBackoff(400)).toBeLessThan(10_000);
});

test('a node replaces a certificate that was issued while its clock was ahead', async () => {
  expect(await longestBackoff(-1)).toBeLessThan(10_000);
});

test('a node retries renewal less often while its certificate remains valid', async () => {
  const pauseMs = await longestBackoff(300);
  expect(pauseMs).toBeGreaterThan(5 * MINUTE_MS);
  expect(pauseMs).toBeLessThan(15 * MINUTE_MS);
});
