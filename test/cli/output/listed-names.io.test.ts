/** Each listing of the client, the command line and the dashboard shows a name as it was sent. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { followJobs } from '../../../src/apps/dashboard/sources/jobs-source.ts';
import { followKeys } from '../../../src/apps/dashboard/sources/keys-source.ts';
import { followOverview } from '../../../src/apps/dashboard/sources/overview-source.ts';
import type { Client } from '../../../src/client/client.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { firstData } from '../../apps/dashboard/source-data.ts';
import { clientOf } from '../../client/fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { run } from '../run-cli.ts';

const [NAME = ''] = await fc.sample(
  fc
    .shuffledSubarray(['ö', 'ß', 'ÿ', 'ж', '語', '𠮷'], { minLength: 3 })
    .map((letters) => `qq${letters.join('')}zz`),
  { numRuns: 1 },
);

const LINES = [
  'get --prefix qq',
  'keys',
  'lease show 7',
  'lock list',
  'quota list',
  'user list',
  'role list',
  'token list',
  'service list web',
  'queue list',
  'queue list NAME',
  'queue show NAME ID',
  'queue show NAME.parent NAME',
  'audit',
];

async function fill(client: Client): Promise<number> {
  await client.auth.setMode('observe');
  await client.kv.put(NAME, NAME, { lease: await client.leases.grant({ id: 7n, ttlMs: 600_000 }) });
  await client.locks.mutex(NAME).lock();
  await client.quotas.set(NAME, { keysMax: 9 });
  await client.auth.addRole(NAME, { read: [`kv:${NAME}/`, `queue:${NAME}`, `lock:${NAME}`] });
  await client.auth.addUser(NAME, { roles: [NAME] });
  await client.auth.createToken(NAME, { label: NAME });
  await client.registry.register({
    service: 'web',
    id: 'one',
    address: '127.0.0.1',
    port: 1,
    tags: [NAME],
    meta: { zone: NAME },
  });
  const parent = client.workflow(defineWorkflow(`${NAME}.parent`));
  await using _worker = parent.work((_, flow) => flow.child(NAME, defineWorkflow(`${NAME}.child`), {}));
  await parent.start({}, { id: NAME });
  await until('the child', async () => !(await client.queue(`${NAME}.child`).list().next()).done);
  return client.queue(NAME).send(NAME, { group: NAME, unique: NAME, limit: { key: NAME, concurrency: 1 } });
}

test('names come back as they were sent', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.untilNumbered();
  const endpoints = [cluster.address(1)];
  await using client = clientOf(endpoints);
  const id = await fill(client);
  const first = async (queue: string) => (await client.queue(queue).list().next()).value!;
  const listings: Record<string, unknown> = {
    list: await first(NAME),
    get: await client.queue(NAME).get(id),
    parent: await first(`${NAME}.parent`),
    run: await client.queue(`${NAME}.parent`).getRun(NAME),
    child: await client.queue(`${NAME}.child`).getRun((await first(`${NAME}.child`)).id),
    queues: await client.queues(),
    locks: await client.locks.list(),
    quotas: await client.quotas.list(),
    auth: [await client.auth.users(), await client.auth.roles(), await client.auth.tokens()],
    keysView: await firstData(followKeys, client, ''),
    overview: await firstData(followOverview, client, ''),
    jobsView: await firstData(followJobs, client, `queue=${NAME}&run=${id}`),
    runView: await firstData(
      followJobs,
      client,
      `queue=${NAME}.parent&run=${(await first(`${NAME}.parent`)).id}`,
    ),
  };
  for (const line of LINES.flatMap((each) => [each, `${each} --json`])) {
    const { stdout, stderr } = await run(line.replace('ID', String(id)).replaceAll('NAME', NAME).split(' '), {
      endpoints,
    });
    listings[line] = Buffer.from(stdout, 'latin1').toString() || stderr.replaceAll(NAME, '');
  }
  for (const [listing, value] of Object.entries(listings)) {
    const text = JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? String(each) : each));
    expect.soft(new Set(text.match(/qq[^\w%]\S*?zz/g)), `${listing}: ${text}`).toEqual(new Set([NAME]));
  }
  const bytes = Buffer.of(0xff, 0);
  await client.queue('binary').send('', { group: bytes, unique: bytes });
  const { groupBytes, uniqueBytes } = await first('binary');
  expect([groupBytes, uniqueBytes]).toEqual([bytes, bytes]);
});
