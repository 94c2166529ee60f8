import { createHmac } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { readFile, rm } from 'node:fs/promises';
import { createServer, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ALERT_LIMITS } from '../../../src/apps/alerts/alert-limits.ts';
import { DeliveryRefusedError } from '../../../src/apps/alerts/channels/alert-channel.ts';
import { alertmanager } from '../../../src/apps/alerts/channels/alertmanager.ts';
import { commandChannel } from '../../../src/apps/alerts/channels/command-channel.ts';
import { email, exposesPassword, parseMailboxes } from '../../../src/apps/alerts/channels/email.ts';
import { slack } from '../../../src/apps/alerts/channels/slack.ts';
import { webhook } from '../../../src/apps/alerts/channels/webhook.ts';
import { nextStep, readSubject } from '../../../src/apps/alerts/conditions/condition-table.ts';
import { type Message, messageOf } from '../../../src/apps/alerts/message.ts';
import { OutageIds } from '../../../src/apps/alerts/outage-ids.ts';
import { Outbox } from '../../../src/apps/alerts/outbox.ts';
import { evaluateCluster } from '../../../src/client/cluster/evaluate-cluster.ts';
import { present } from '../../../src/lib/base/assert.ts';
import type { NodeStatus } from '../../../src/wire/client-frames.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { WebhookReceiver } from './webhook-receiver.ts';

const MESSAGE: Message = messageOf(
  {
    id: 7,
    name: 'service-down',
    subject: "web'; touch x <!channel>",
    severity: 'critical',
    text: 'No instance of $(touch x) `touch x` & <b> works.',
    sinceWallMs: 0,
  },
  'c1',
);
function hasExited(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch {
    return true;
  }
}

const signal = AbortSignal.timeout(60_000);

test("the command that an alert suggests is safe to paste, whatever the service's name", () => {
  expect(MESSAGE.next).toBe(String.raw`npx kvorum why not-in-rotation 'web'\''; touch x <!channel>'`);
  expect(nextStep({ name: 'program-restarts', subject: 'web at port 80' })).toBe('npx kvorum logs web');
});

test('the subject of an alert may name a node by its number alone', () => {
  const subjects = [
    ['node-down', '2'],
    ['clock', 'N2'],
    ['service-down', '2'],
    ['node-down', ''],
  ] as const;
  expect(subjects.map(([name, text]) => readSubject(name, text))).toEqual(['n2', 'n2', '2', '']);
});

test('an alert never resolves before it fired, even if the clock was set back', () => {
  const alert = { id: 7, name: 'clock', subject: '', severity: 'warning', text: 'It jumps.' } as const;
  const { since, until: end } = messageOf({ ...alert, sinceWallMs: 5_000, endWallMs: 1_000 }, 'c1');
  expect(end).toBe(since);
});

test('user-supplied text cannot inject Slack commands', async () => {
  await using hook = await WebhookReceiver.open();
  await slack(hook.url).send(MESSAGE, signal);
  const { text } = JSON.parse(hook.received[0]?.body ?? '') as { readonly text: string };
  expect(text).toContain('&lt;!channel&gt;');
  expect(text).toContain('&amp; &lt;b&gt; works.');
});

test('a command channel gets the alert text unchanged, and never as part of the command line', async () => {
  const file = join(tmpdir(), `kvorum-alert-${process.pid}`);
  await commandChannel(`cat > '${file}'; printf '%s' "$ALERT_TEXT" >> '${file}'`).send(MESSAGE, signal);
  const written = await readFile(file, 'utf8');
  await rm(file);
  expect(written.split('\n')[1]).toBe(MESSAGE.text);
  expect(written.endsWith(MESSAGE.text)).toBe(true);
  await expect(commandChannel('exit 3').send(MESSAGE, signal)).rejects.toThrow('it exited with status 3');
});

test('a receiver that rejects, redirects or hangs produces an error with the reason', async () => {
  await using hook = await WebhookReceiver.open();
  hook.statuses.push(500, 302);
  const way = webhook(hook.url, undefined);
  await expect(way.send(MESSAGE, signal)).rejects.toThrow('it responds with 500');
  await expect(way.send(MESSAGE, signal)).rejects.toThrow('it responds with 302');
  hook.headers['retry-after'] = '7';
  hook.statuses.push(429);
  await expect(way.send(MESSAGE, signal)).rejects.toMatchObject({ retryAfterMs: 7_000 });
  hook.statuses.push('no response');
  await expect(way.send(MESSAGE, AbortSignal.timeout(0))).rejects.toThrow('timeout');
  expect(hook.received.every(({ headers }) => headers['webhook-signature'] === undefined)).toBe(true);
});

test.each([
  { secret: 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', keys: ['base64'] },
  { secret: 'not base64!', keys: ['utf8'] },
  // These texts may be base64, or the key itself.
  { secret: 'MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', keys: ['base64', 'utf8'] },
  { secret: 'c0ffee00c0ffee00c0ffee00c0ffee00', keys: ['base64', 'utf8'] },
] as const)('receivers can verify a webhook with the secret $secret', async ({ secret, keys }) => {
  await using hook = await WebhookReceiver.open();
  await webhook(hook.url, secret).send(MESSAGE, signal);
  const { headers, body } = present(hook.received[0], 'the hook has a message');
  const signed = `${MESSAGE.id}.${String(headers['webhook-timestamp'])}.${body}`;
  const signatures = keys.map((encoding) => {
    const key = Buffer.from(secret.replace('whsec_', ''), encoding);
    return `v1,${createHmac('sha256', key).update(signed).digest('base64')}`;
  });
  expect(headers['webhook-signature']).toBe(signatures.join(' '));
});

test('a command that times out is killed together with its child processes', async () => {
  const file = join(tmpdir(), `kvorum-alert-${process.pid}-hangs`);
  const stopping = new AbortController();
  const sending = commandChannel(`sleep 600 & echo $! > '${file}'; wait`).send(MESSAGE, stopping.signal);
  // The shell creates the file before it writes the pid.
  const pid = await until(
    'the program',
    async () => Number(await readFile(file, 'utf8').catch(() => '')) || undefined,
  );
  await rm(file);
  stopping.abort();
  await expect(sending).rejects.toThrow('it exited with SIGKILL');
  await until('the end of the program', () => hasExited(pid));
});

test('a webhook password may contain any character', async () => {
  await using hook = await WebhookReceiver.open();
  const url = new URL(hook.url);
  url.username = 'ops';
  url.password = '50%:ä';
  await webhook(new URL(url.href.replace('%25', '%')), undefined).send(MESSAGE, signal);
  const [, login = ''] = hook.received[0]?.headers.authorization?.split(' ') ?? [];
  expect(Buffer.from(login, 'base64').toString()).toBe('ops:50%:ä');
});

test("an alert resolves in Alertmanager even if a node's clock was ahead", async () => {
  await using hook = await WebhookReceiver.open();
  const since = new Date(Date.now() + 3_600_000).toISOString();
  const way = alertmanager(hook.url);
  await way.send({ ...MESSAGE, since }, signal);
  await way.send({ ...MESSAGE, since, until: since, state: 'end' }, signal);
  const [begin, end] = hook.received.map(({ body }) => {
    const [{ startsAt, endsAt }] = JSON.parse(body) as [Record<'startsAt' | 'endsAt', string>];
    return [Date.parse(startsAt), Date.parse(endsAt)] as const;
  });
  expect(begin?.[0]).toBeLessThanOrEqual(Date.now());
  expect(begin?.[1]).toBeGreaterThan(Date.now());
  expect(end?.[1]).toBeLessThanOrEqual(Date.now());
});

test('an outbox rejects messages beyond its limit, and refreshes open alerts before further messages', async () => {
  const sent: string[] = [];
  const stopping = new AbortController();
  const way = {
    name: 'slow',
    send: async ({ id }: Message) => void sent.push(id),
    refresh: async (open: readonly Message[]) => void sent.push(`again ${open.length}`),
  };
  const outbox = new Outbox({
    channel: way,
    limits: ALERT_LIMITS,
    signal: stopping.signal,
    onEvent: () => undefined,
  });
  const taken = Array.from({ length: 1_001 }, (_, id) => outbox.add({ ...MESSAGE, id: `${id}-begin` }));
  expect(taken.filter((isTaken) => !isTaken)).toHaveLength(1);
  outbox.refresh([MESSAGE]);
  await until('the last one', () => sent.length === 1_001);
  stopping.abort();
  expect(sent.slice(0, 3)).toEqual(['0-begin', 'again 1', '1-begin']);
});

test('each leader outage has its own id, which is the same in all processes', () => {
  const status = { nodeId: 1, clusterId: 'c1', term: 5, alarms: [], counts: {} } as unknown as NodeStatus;
  const led = evaluateCluster({ reports: [{ endpoint: 'a:1', status: { ...status, leader: 1 } }] });
  const [one, other, blind] = [new OutageIds(), new OutageIds(), new OutageIds()];
  one.observe(led);
  // This process starts while there is no leader.
  other.observe(evaluateCluster({ reports: [{ endpoint: 'a:1', status }] }));
  expect([one.next(100), other.next(200), other.cluster]).toEqual([-5, -5, 'c1']);
  // The leader was only unreachable.
  one.observe(led);
  expect(one.next(300)).toBe(-300);
  expect([3_600_400, 3_660_000, 7_200_001].map((ms) => blind.next(ms))).toEqual([
    -3_600_000, -3_600_000, -7_200_000,
  ]);
});

test('a receiver that sends Retry-After gets no message until that time has passed', async () => {
  const events: string[] = [];
  const stopping = new AbortController();
  const way = {
    name: 'busy',
    send: async () => {
      throw new DeliveryRefusedError('it responds with 429', 30_000);
    },
  };
  const onEvent = (text: string): void => void events.push(text);
  new Outbox({ channel: way, limits: ALERT_LIMITS, signal: stopping.signal, onEvent }).add(MESSAGE);
  await until('the refusal', () => events.length > 0);
  stopping.abort();
  expect(events).toEqual(['delivery to busy failed (it responds with 429); retrying in 30 s']);
});

test('a message that a receiver always rejects does not block other alerts', async () => {
  const tried: string[] = [];
  const way = {
    name: 'picky',
    send: async ({ id }: Message) => {
      tried.push(id);
      if (id.startsWith('bad-')) throw new Error('no');
    },
  };
  const stopping = new AbortController();
  const limits = { ...ALERT_LIMITS, pauseMsMax: 1 };
  const outbox = new Outbox({ channel: way, limits, signal: stopping.signal, onEvent: () => undefined });
  for (const id of ['bad-begin', 'bad-end', 'good-begin', 'good-end'])
    outbox.add({ ...MESSAGE, id, subject: id.split('-')[0]! });
  await until('the good ones', () => tried.includes('good-end'));
  stopping.abort();
  expect([...new Set(tried)]).toEqual(['bad-begin', 'good-begin', 'good-end']);
  expect(outbox.has('bad-end')).toBe(true);
});

test.each([
  ['smtp://ops:secret@mail.example.org:587', true],
  ['smtp://ops:secret@127.example.org', true],
  ['smtp://mail.example.org:587', false],
  ['smtp://ops:secret@localhost', false],
  ['smtp://ops:secret@127.0.0.1:25', false],
  ['smtp://ops:secret@[::1]:25', false],
])('%s requires TLS: %s', (server, isRequired) => {
  expect(exposesPassword(server)).toBe(isRequired);
});

test.each([
  ['root@localhost', ['root@localhost']],
  ['"Ops, EU" <ops@example.org>', ['"Ops, EU" <ops@example.org>']],
  ['a@example.org,b@example.org; c@example.org,', ['a@example.org', 'b@example.org', 'c@example.org']],
  ['"Ops, EU" <a@example.org>, b@example.org', ['"Ops, EU" <a@example.org>', 'b@example.org']],
  ['root', undefined],
  ['a@example.org, root', undefined],
  ['a@example.org b@example.org', undefined],
  ['a@', undefined],
  [',', undefined],
])('the recipients of %j are %j', (list, recipients) => {
  expect(parseMailboxes(list)).toEqual(recipients);
});

test('a mail server has ten minutes to confirm a message', async () => {
  const steps = new EventEmitter();
  const server = createServer((socket) => {
    let isInData = false;
    socket.write('220 ready\r\n');
    const lines = createInterface({ input: socket }).on('error', () => undefined);
    lines.on('line', (line) => {
      if (line === '.') steps.emit('message', socket);
      if (isInData) return;
      isInData = line === 'DATA';
      socket.write(isInData ? '354 continue\r\n' : '250 ok\r\n');
    });
  });
  const [port] = await freePorts(1);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const stopping = new AbortController();
  // Fake timers do not move a socket's idle timeout.
  const idleTimeouts = vi.spyOn(Socket.prototype, 'setTimeout');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    stopping.abort();
    vi.useRealTimers();
    idleTimeouts.mockRestore();
    server.close();
  });
  const channel = email({ server: `smtp://127.0.0.1:${port}`, from: 'a@example.org', to: 'b@example.org' });
  const onEvent = (text: string): void => void steps.emit('outcome', text);
  const outcome = once(steps, 'outcome');
  new Outbox({ channel, limits: ALERT_LIMITS, signal: stopping.signal, onEvent }).add(MESSAGE);
  const [socket] = (await once(steps, 'message')) as [Socket];
  expect(idleTimeouts).toHaveBeenCalledWith(600_000);
  await vi.advanceTimersByTimeAsync(600_000);
  socket.end('250 queued\r\n');
  expect(await outcome).toEqual([expect.stringContaining('notified via email')]);
});
