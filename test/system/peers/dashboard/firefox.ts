import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import type { Browser } from './browser.ts';

/** What a test may do in both browsers. */
export type Page = Pick<Browser, 'goTo' | 'evaluate' | 'dialogs' | 'accepts'>;

/** Preferences with which Firefox makes no DNS queries and reaches only this host. */
const PREFERENCES = {
  'network.dns.disabled': true,
  'network.trr.mode': 5,
  'network.proxy.type': 0,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
};

/** Opens one page in Firefox until the test ends, and controls it through WebDriver BiDi. */
export async function openFirefox(): Promise<Page> {
  const socket = new WebSocket(`${await startFirefox()}/session`);
  await once(socket, 'open');
  onTestFinished(() => socket.terminate());
  let lastId = 0;
  const send = async (method: string, params: object) => {
    const id = ++lastId;
    socket.send(JSON.stringify({ id, method, params }));
    const [{ type, message, result }] = await once(socket, `response ${id}`);
    if (type === 'error') throw new Error(`${method}: ${message}`);
    return result;
  };
  socket.on('message', (data: Buffer) => {
    const message = JSON.parse(data.toString());
    socket.emit(message.method ?? `response ${message.id}`, message);
  });
  await send('session.new', { capabilities: { alwaysMatch: { unhandledPromptBehavior: 'ignore' } } });
  await send('session.subscribe', { events: ['browsingContext.userPromptOpened'] });
  const { context } = await send('browsingContext.create', { type: 'tab' });
  const page: Page = {
    dialogs: 0,
    accepts: true,
    goTo: (url) => send('browsingContext.navigate', { context, url, wait: 'interactive' }),
    async evaluate(expression) {
      const { result, exceptionDetails } = await send('script.evaluate', {
        expression,
        target: { context },
        awaitPromise: true,
      });
      if (exceptionDetails !== undefined) throw new Error(exceptionDetails.text);
      return result.value;
    },
  };
  socket.on('browsingContext.userPromptOpened', () => {
    page.dialogs++;
    void send('browsingContext.handleUserPrompt', { context, accept: page.accepts });
  });
  return page;
}

/** Returns the URL of the remote agent. */
async function startFirefox(): Promise<string> {
  const profile = temporaryDirectory();
  const lines = Object.entries(PREFERENCES).map(([name, value]) => `user_pref("${name}", ${value});\n`);
  writeFileSync(join(profile, 'user.js'), lines.join(''));
  const flags = [
    '--headless',
    '--no-remote',
    '--remote-debugging-port=0',
    '--profile',
    profile,
    'about:blank',
  ];
  const env = { PATH: process.env['PATH'], HOME: profile, TMPDIR: profile };
  const child = spawn('firefox-esr', flags, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  await once(child, 'spawn');
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill();
    await closed;
  });
  let output = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (output += text));
  return until('the remote agent of Firefox', () => /listening on (ws:\S+)\n/.exec(output)?.[1]);
}
