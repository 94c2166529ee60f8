import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { findRequestLine } from '../../../../cli/commands/monitoring/why/refused.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const REQUEST = { time: '2026-12-23T22:33:05.404Z', id: 'a-1', path: '/Größe', status: 504 };
const LINE = JSON.stringify(REQUEST);
const OTHER = JSON.stringify({ ...REQUEST, id: 'a-2', path: '/a-1' });

function saved(name: string, content: string | Uint8Array): string {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

test.each([
  ['as the gateway writes it', 'gateway.log', `${OTHER}\n${LINE}\n`],
  ['with spaces, as other programs write JSON', 'gateway.log', LINE.replaceAll('":', '": ')],
  ['after half a line of a killed gateway', 'gateway.log', `${LINE.slice(0, 60)}${LINE}\n`],
  ['behind the name of its container', 'gateway.log', `\u{1b}[36mgateway-1 | \u{1b}[0m${LINE}\r\n`],
  ['in a file of Docker', 'c-json.log', `${JSON.stringify({ log: `${LINE}\n`, stream: 'stdout' })}\n`],
  ['packed after its rotation', 'gateway.log.2.gz', gzipSync(`${OTHER}\n${LINE}\n`)],
  ['as UTF-16 of Windows', 'gateway.log', Buffer.from(`\u{feff}${OTHER}\r\n${LINE}\r\n`, 'utf16le')],
])("a request's log line is found %s", async (_, name, content) => {
  expect(await findRequestLine(saved(name, content), 'a-1')).toEqual(REQUEST);
});

test('a corrupt line is skipped', async () => {
  const log = saved('gateway.log', `${LINE.slice(0, 60)}\n${LINE} and more }\n`);
  expect(await findRequestLine(log, 'a-1')).toBeUndefined();
});
