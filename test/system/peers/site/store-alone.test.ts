/** Follows the first sections of src/docs/operations/production-site.md with the page's own commands. The tests run in order. */

import { chmodSync, cpSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../support/free-ports.ts';
import { probe } from '../../../support/probe.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { codeBlocks } from '../../manual/pages.ts';
import { HOME, type Host } from './host.ts';
import { packClientInto } from './packed.ts';
import { nodeOf } from './site-addresses.ts';
import { Site } from './site.ts';

const site = new Site();
const { page, machines } = site;
/** Stands in for the remote directory that all hosts mount. */
const backups = temporaryDirectory();

beforeAll(() => site.open());

afterAll(() => site[Symbol.asyncDispose]());

/** Starts a command in the operator's directory on a host, until the test ends. Returns a reader of its output. */
function startOn(host: Host, line: string): () => string {
  const log = join(temporaryDirectory(), 'output');
  const child = host.spawn(['sh', '-c', `cd && exec ${line}`], { HOME }, openSync(log, 'w'));
  onTestFinished(() => void child.kill('SIGKILL'));
  return () => readFileSync(log, 'utf8');
}

/** Returns the lines that the page's program has printed, without warnings. */
function printed(output: string): readonly string[] {
  return output.split('\n').filter((line) => /^(10|put \d+)$/.test(line));
}

test('three empty hosts run only the store after at most ten commands, and back it up', async () => {
  const [first = ''] = page.text.split('## Add a gateway');
  const blocks = Array.from(first.matchAll(/^```sh\n([^]*?)^```$/gm), ([, code = '']) => code);
  expect(blocks.slice(0, -1).join('').trim().split('\n').length).toBeLessThanOrEqual(10);
  chmodSync(backups, 0o777);
  await site.type(page.commands('--no-gateway').replace('/mnt/backups', backups));
  await site.install();
  await site.logIn();
  expect(await site.type(page.commands('kvorum login'))).toContain('leader');
  await machines.until('a backup', async () => /\bgood\b/.test(await site.command('backup list')));
  expect(await site.command('service list')).not.toMatch(/gateway|orders/);
});

test('`kvorum dashboard` serves its page to the administrator', async () => {
  const [port] = await freePorts(1);
  const output = startOn(machines.host(1).host, `kvorum dashboard --port ${port}`);
  const [url] = await until('the dashboard', () => /http:\S+/.exec(output()) ?? false);
  const password = (await site.type('cat kvorum-site/operator.password')).trim();
  const headers = { authorization: `Basic ${btoa(`operator:${password}`)}` };
  expect(await (await probe(url, { headers })).text()).toContain('<title>');
});

test("a service puts, gets and watches as its own user over TLS, through the loss of the leader's host", async () => {
  await site.type(page.commands('role add billing'));
  const { host } = await machines.add();
  for (const [from, to = from] of [['billing.token'], ['kvorum-site/ca.pem', 'ca.pem']] as const)
    cpSync(machines.host(1).host.path(join(HOME, from)), host.path(join(HOME, to)));
  const sample = codeBlocks('src/docs/operations/production-site.md').find(
    ({ file }) => file === 'billing.mjs',
  );
  writeFileSync(host.path(join(HOME, 'billing.mjs')), machines.addresses.substitute(sample!.text));
  mkdirSync(host.path(join(HOME, 'node_modules')));
  await packClientInto(host.path(HOME));
  const [install = '', program = ''] = page.commands('kvorum-client.tgz').split('\n');
  await host.type(install);
  const before = startOn(host, program);
  await until('the first event', () => /^put/m.test(before()));

  const members = await site.command('member list');
  const leader = [1, 2, 3].find((number) =>
    new RegExp(`leader .*${nodeOf(machines.addresses.of(number))}$`, 'm').test(members),
  );
  machines.die(leader!);
  const asBilling = `--endpoints 10.0.0.1:7401,10.0.0.2:7401,10.0.0.3:7401 --ca ca.pem --token-file billing.token --timeout 60s`;
  const { revision } = JSON.parse(await host.type(`kvorum put billing/rate 7 --json ${asBilling}`));
  await expect(host.type(`kvorum put other 7 ${asBilling}`)).rejects.toThrow('billing may not write');
  const after = startOn(host, program);
  const [last] = await until('the last event', () => /^put \d+$/m.exec(after()) ?? false);
  await until('the first watch', () => before().includes(last));
  expect(printed(after())).toEqual(['10', last]);
  expect(printed(before())).toEqual(['10', expect.stringMatching(/^put/), `put ${revision}`, last]);
  await machines.boot(leader!);
});

test('a gateway and a supervised service can be added', async () => {
  await site.type(page.commands('cat >>'));
  await site.deploy();
  await site.untilRegistered(['kvorum-gateway', 'search']);
  expect(await site.type(page.commands('gateway apply'))).toMatch(/shoes$/);
});
