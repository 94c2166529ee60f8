/** The JSON output and the HTTP routes of the last release still exist. Additions are fine. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { present } from '../../../../src/lib/base/assert.ts';
import { PROGRAM, type Running, startNode } from '../../../cli/run-cli.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { lostFeatures, recordOnRequest, releasedSurface, rootOf, type Surface } from './recorded-surface.ts';

/** Commands that run with `--json`. Paragraphs run concurrently. */
const COMMANDS = `
put greeting hi
put greeting ho --if-rev 0
get greeting
get nothing
get --prefix greet
log greeting
delete greeting

lease grant 10m --id 2f1a
put worker busy --lease 2f1a
lease list
lease show 2f1a
lease revoke 2f1a
service register api 127.0.0.1:1 --tag v2 --meta zone=a --id api-1 --ttl 10m
service list
service list api
service deregister api api-1

shop user register ada ada@example.org
shop product add Mug --price 12.50 --stock 40
shop product add Lamp --price 9.00 --stock 5 --sku lamp-7
shop product list
shop order place ada lamp-7
shop order list

queue send mails welcome
queue list
queue list mails
history show
backup save monday.backup
gateway show
member list
status

role add jobs --read kv:jobs/
role list
user add billing --role service --no-password
user list
token add billing
token list
auth status
quota set app/ --bytes 100MiB --keys 50000
quota list
`;

/** The last release prints a line for each item of these lists. The changelog names the path that now has the items. */
const ITEM_PATHS: Readonly<Record<string, string>> = {
  'role list': '.roles[]',
  'user list': '.users[]',
  'token list': '.tokens[]',
};

/** Folders with the HTTP servers of nodes, gateways and the shop. */
const SERVER_SOURCES = ['src/node', 'src/service', 'src/http', 'src/apps/gateway'];

type Start = (line: string) => Running;

test('`--json` output keeps the exit status, paths and types of the last release', async () => {
  await recordOnRequest('json', ({ program }) => outputsOf(program));
  const outputs = Object.entries(await outputsOf(PROGRAM));
  // A path that was null in a release may have any type.
  const current = outputs.map(([line, all]) => [
    line,
    all
      .map((each) => each.replace(ITEM_PATHS[line] ?? '', ''))
      .flatMap((each) => [each, each.replace(/:\w+$/, ':null')]),
  ]);
  expect(lostFeatures('json', Object.fromEntries(current) as Surface)).toEqual([]);
});

test('nodes, the shop and gateways serve the routes of the last release', async () => {
  await recordOnRequest('routes', (build) => routesOf(build.program, possibleRoutes(rootOf(build))));
  const released = Object.values(releasedSurface('routes')).flat();
  expect(lostFeatures('routes', await routesOf(PROGRAM, [...new Set(released)]))).toEqual([]);
});

async function outputsOf(program: string): Promise<Surface> {
  const { start } = await startCluster(program);
  const outputs: Record<string, readonly string[]> = {};
  const run = async (paragraph: string): Promise<void> => {
    for (const line of paragraph.split('\n')) {
      const { status, stdout, stderr } = await start(`${line} --json`).ended;
      outputs[line] = [`exit=${status}`, ...shapeOfLines(stdout, ''), ...shapeOfLines(stderr, 'stderr')];
    }
  };
  await Promise.all(COMMANDS.trim().split('\n\n').map(run));
  return outputs;
}

function shapeOfLines(text: string, path: string): readonly string[] {
  const lines = text.split('\n').filter((line) => /^[{[]/.test(line));
  return lines.flatMap((line) => shapeOf(JSON.parse(line), path));
}

/** Returns `path:type` for a value and all values in it. The elements of an array share one path. */
function shapeOf(value: unknown, path: string): readonly string[] {
  if (value === null) return [`${path}:null`];
  if (Array.isArray(value)) return [`${path}:array`, ...value.flatMap((each) => shapeOf(each, `${path}[]`))];
  if (typeof value !== 'object') return [`${path}:${typeof value}`];
  const inner = Object.entries(value).flatMap(([key, each]) => shapeOf(each, `${path}.${encodeURI(key)}`));
  return [`${path}:object`, ...inner];
}

/** Returns which of these routes, such as `GET/status`, each server has, and the routes of the shop's OpenAPI document. */
async function routesOf(program: string, candidates: readonly string[]): Promise<Surface> {
  const { start, url } = await startCluster(program);
  const own = candidates.filter((route) => !route.includes('/v1/'));
  const node = await served(url, own);
  const [shop = '', gateway = '', metrics = ''] = (await freePorts(3)).map(
    (port) => `http://127.0.0.1:${port}`,
  );
  start(`shop serve --port ${new URL(shop).port}`);
  start(`gateway --port ${new URL(gateway).port} --metrics-port ${new URL(metrics).port}`);
  await untilOk(`${gateway}/v1/products`);
  const { paths } = (await (await fetch(`${shop}/openapi.json`)).json()) as { paths: Record<string, object> };
  const api = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()}${path.replaceAll(/\{\w+\}/g, '1')}`),
  );
  return {
    node,
    shop: [...api, ...(await served(shop, own))],
    gateway: [...(await served(gateway, [...own, ...api])), ...(await served(metrics, own))],
  };
}

/** Requests each route without credentials or a body. A route exists unless the response is 404 or 405. */
async function served(url: string, routes: readonly string[]): Promise<readonly string[]> {
  const found = [];
  for (const route of routes) {
    const at = route.indexOf('/');
    const response = await fetch(`${url}${route.slice(at)}`, {
      method: route.slice(0, at),
      redirect: 'manual',
    });
    await response.body?.cancel();
    if (response.status !== 404 && response.status !== 405) found.push(route);
  }
  return found;
}

/** Returns a GET and a POST route for each text in the servers' sources that looks like a path. */
function possibleRoutes(root: string): readonly string[] {
  const texts = SERVER_SOURCES.map((directory) => join(root, directory)).flatMap((directory) =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => readFileSync(join(directory, file), 'utf8')),
  );
  const paths = new Set(texts.join('\n').match(/(?<=')\/[a-z_][\w./-]*(?=')/g));
  return [...paths].flatMap((path) => [`GET${path}`, `POST${path}`]);
}

/** Starts a cluster of one node. `start` runs a command of the same program against it. */
async function startCluster(program: string): Promise<{ readonly start: Start; readonly url: string }> {
  const cwd = temporaryDirectory();
  const address = `127.0.0.1:${present((await freePorts(1))[0], 'a port is free')}`;
  const env = {
    HOME: cwd,
    XDG_CONFIG_HOME: cwd,
    KVORUM_PASSWORD: 'correct horse battery',
    KVORUM_TIMEOUT: '60s',
  };
  const start: Start = (line) => startNode([program, ...line.split(' ')], { endpoints: [address], cwd, env });
  start(`node --id 1 --members 1=${address} --cluster-id surface --dir n1 --allow-faults`);
  await untilOk(`http://${address}/ready`);
  return { start, url: `http://${address}` };
}

async function untilOk(url: string): Promise<void> {
  await until(`${url} responds with 200`, async () => {
    const response = await fetch(url).catch(() => undefined);
    await response?.body?.cancel();
    return response?.ok === true;
  });
}
