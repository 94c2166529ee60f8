/** Builds the image in cluster/deploy, and runs the Kubernetes manifests with it. */

import { cpSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, type TestContext } from 'vitest';
import { parse } from 'yaml';
import { formatHostPort } from '../../../../src/lib/text/format-host-port.ts';
import { shell } from '../../../support/shell.ts';
import { until } from '../../../support/until.ts';
import { ROOT } from '../../manual/pages.ts';
import { SiteNetwork } from '../site/site-network.ts';
import { Sweeper } from '../sweeper.ts';
import { buildImage, type Image } from './image.ts';
import { createCertificates, readManifests } from './manifests.ts';
import { Names } from './names.ts';
import { Pods, type PodsOptions } from './pods.ts';

const BUILD_TIMEOUT_MS = 1_800_000;
const NODES = ['kvorum-0', 'kvorum-1', 'kvorum-2'];

const sweeper = new Sweeper('deploy');
const directory = sweeper.directory;
let image: Image;

beforeAll(async () => {
  // Uses tmpfs, since overlay layers cannot sit on the overlay of a container in which the tests themselves may run.
  await shell('mount', '-t', 'tmpfs', 'tmpfs', directory);
  image = await buildImage(join(directory, 'image'));
}, BUILD_TIMEOUT_MS);

afterAll(() => sweeper[Symbol.asyncDispose]());

/** Returns the pods of the manifests, running in their own network. */
async function podsOf(
  { onTestFinished }: TestContext,
  family: PodsOptions['family'] = 'IPv4',
): Promise<Pods> {
  const files = mkdtempSync(join(directory, 'pods-'));
  const manifestsDirectory = join(files, 'manifests');
  cpSync(join(ROOT, 'cluster/deploy/kubernetes'), manifestsDirectory, { recursive: true });
  await createCertificates(manifestsDirectory);
  const network = new SiteNetwork(sweeper.name);
  const names = new Names(join(files, 'names'));
  const pods = new Pods({
    image,
    family,
    network,
    names,
    directory: files,
    marks: sweeper.variables,
    manifests: readManifests(manifestsDirectory),
  });
  onTestFinished(async () => {
    await pods.kill();
    network[Symbol.dispose]();
  });
  await network.open();
  return pods;
}

test('the image holds no build tools', () => {
  const tools = Object.keys(
    JSON.parse(readFileSync(join(ROOT, 'cluster/build/package.json'), 'utf8')).dependencies,
  );
  const installed = readdirSync(join(image.root, 'srv/kvorum/node_modules'), {
    recursive: true,
    encoding: 'utf8',
  });
  expect(installed).toContain('level');
  expect([...tools, '@aws-sdk/client-s3', 'typescript'].filter((name) => installed.includes(name))).toEqual(
    [],
  );
});

// These tests mostly wait, so they run concurrently.
test.concurrent('nodes survive an upgrade, new addresses, and the loss of a volume', async (context) => {
  const pods = await podsOf(context);
  await pods.apply(['kvorum']);
  await pods.ready();
  for (const [name, other] of [
    ['kvorum-2', 'kvorum-0'],
    ['kvorum-1', 'kvorum-2'],
    ['kvorum-0', 'kvorum-1'],
  ] as const) {
    expect(await pods.stop(name)).toBe(0);
    await pods.run(other, 'kvorum put', name, 'was away');
    await pods.start(name);
    await pods.ready([name]);
  }
  await pods.lose('kvorum-2');
  pods.deleteVolume('kvorum-2');
  await pods.start('kvorum-2');
  await pods.ready(['kvorum-2']);
  const keys = (await pods.run('kvorum-2', 'kvorum get --prefix kvorum-')).match(/^kvorum-\d/gm);
  expect(keys).toEqual(['kvorum-0', 'kvorum-1', 'kvorum-2']);
  const voters = (await pods.run('kvorum-0', 'kvorum member list')).match(/kvorum-\d\.kvorum\.default\.svc/g);
  expect(voters).toHaveLength(3);
});

test.concurrent.for(['IPv4', 'IPv6'] as const)(
  'a site with TLS and only %s serves its shop through the gateway, and every health check passes',
  async (family, context) => {
    const pods = await podsOf(context, family);
    await pods.apply(['kvorum']);
    await pods.start('shop-0');
    await pods.start('gateway-0');
    await pods.ready();
    expect(
      await pods.call(`http://${formatHostPort(pods.pod('gateway-0').address, 8080)}/v1/products`),
    ).toMatch(/^200 /);
    for (const [path, status] of Object.entries({
      '/metrics': 200,
      '/_kvorum/requests': 403,
      '/_kvorum/': 403,
    })) {
      const urlAt = (port: number) => `http://${formatHostPort(pods.pod('gateway-0').address, port)}${path}`;
      expect(await pods.call(urlAt(8080))).toMatch(/^404 /);
      // Without authentication, only the gateway's own host gets the dashboard and the recorded requests.
      expect(await pods.call(urlAt(9090))).toMatch(new RegExp(`^${status} `));
    }
    expect(await pods.run('gateway-0', 'kvorum gateway top --once --json')).toContain('"routes"');
    for (const [name, probeTarget] of [
      ['kvorum-0', '7401/health'],
      ['gateway-0', '8080/readyz'],
      ['shop-0', '7450/readyz'],
    ] as const) {
      const [{ startupProbe, livenessProbe }] = pods.pod(name).spec.containers;
      for (const probe of [startupProbe ?? livenessProbe, livenessProbe])
        expect(await pods.passes(name, probe)).toBe(true);
      await pods.run(name, 'node /srv/kvorum/healthy.mjs', probeTarget);
      await pods.run(name, 'mktemp');
    }
    await pods.run('kvorum-0', 'node /srv/kvorum/healthy.mjs');
    expect(await pods.call(`https://${formatHostPort(pods.pod('kvorum-0').address, 7401)}/status`)).toMatch(
      /^401 /,
    );
    expect(
      await pods.run(
        'gateway-0',
        'node --eval',
        `fetch('http://127.0.0.1:9090/_kvorum/events').then(async ({ body }) => { for await (const part of body) if (Buffer.from(part).includes('is the leader')) process.exit(); process.exit(1); })`,
      ),
    ).toBe('');
    expect(await pods.run('kvorum-0', 'kvorum status')).toContain('leader');
    for (const name of ['gateway-0', 'shop-0', 'kvorum-0']) expect(await pods.stop(name)).toBe(0);
  },
);

test("the manual's steps recover from a lost quorum, and restore a piped backup", async (context) => {
  const pods = await podsOf(context);
  await pods.apply(['kvorum']);
  await pods.ready();
  await pods.run('kvorum-0', 'kvorum put --timeout 1m state saved');
  await pods.run('kvorum-0', 'kvorum backup run --timeout 1m --once --pipe', 'dd of=/tmp/monday.backup');
  const backup = Buffer.from(await pods.run('kvorum-0', 'base64 /tmp/monday.backup'), 'base64');
  await pods.run('kvorum-0', 'kvorum put --timeout 1m state later');
  await until('the write on the survivor', async () =>
    (await pods.run('kvorum-2', 'kvorum get state --timeout 1m --stale --endpoints 127.0.0.1:7401')).includes(
      'later',
    ),
  );

  await regrow(pods, 'kvorum-2', () => pods.run('kvorum-maintenance', 'kvorum recover /data/node --yes'));
  expect(await pods.run('kvorum-1', 'kvorum get --timeout 1m state')).toContain('later');

  await regrow(pods, 'kvorum-0', async () => {
    await pods.run('kvorum-maintenance', 'mv /data/node /data/node.old');
    await pods
      .pod('kvorum-maintenance')
      .container.run('kvorum backup restore - /data/node'.split(' '), backup);
  });
  expect(await pods.run('kvorum-1', 'kvorum get --timeout 1m state')).toContain('saved');
});

/** Stops the nodes, repairs one volume in the maintenance pod, and starts the other nodes with empty ones. */
async function regrow(pods: Pods, kept: string, repair: () => Promise<unknown>): Promise<void> {
  await Promise.all(NODES.map((name) => pods.stop(name)));
  const manifest = readFileSync(join(ROOT, 'cluster/deploy/kubernetes/maintenance.yaml'), 'utf8');
  await pods.start('kvorum-maintenance', parse(manifest.replace('data-kvorum-0', `data-${kept}`)).spec);
  await until('the maintenance pod', () =>
    pods.run('kvorum-maintenance', 'test -d /data/node').catch(() => undefined),
  );
  await repair();
  await pods.stop('kvorum-maintenance');
  for (const name of NODES) if (name !== kept) pods.deleteVolume(name);
  await pods.apply(['kvorum']);
  await pods.ready(NODES);
  await until(
    'three voters',
    async () =>
      (await pods.run(kept, 'kvorum member list --timeout 1m')).match(/leader|voter/g)?.length === 3,
  );
}
