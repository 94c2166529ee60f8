/** Every path that stores a gateway configuration refuses the same ones. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { run } from '../../../cli/run-cli.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { storeUnchecked } from '../../../support/store-unchecked.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { send, serve } from '../../dashboard/dashboard-fixture.ts';

const guarded = { path: '/admin/*', to: 'app', allow: '10.0.0.0/8' };
const withPolicy = (policy: object): object => ({
  routes: [{ to: 'app', use: 'p' }],
  policies: { p: policy },
});

/** Each configuration, with a part of its refusal. Without one, it is stored. */
const CASES: readonly (readonly [settings: object, refusal?: string])[] = [
  [{ routes: [guarded, { host: 'a.test', to: 'app' }] }, 'takes requests from the guarded route'],
  [withPolicy({ auth: 'key', scopes: ['admin'] }), 'needs an issuer'],
  [{ routes: [{ to: 'app', use: 'missing' }] }, 'there is no policy'],
  [{ rotues: [] }, 'there is no such field'],
  [{ routes: [guarded, { path: '/admin/login', to: 'app' }] }],
  [withPolicy({ auth: 'key', hideKeys: true })],
];

test('the command, the client and the dashboard refuse the same configurations', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const { url } = await serve(cluster);
  const file = join(temporaryDirectory(), 'gateway.json');
  const liveRevision = async (): Promise<number> => (await client.gateway.read())?.revision ?? 0;
  const command = async (...words: readonly string[]): Promise<string> =>
    (await run(['gateway', ...words, '--yes'], { endpoints: [cluster.address(1)] })).stderr;
  const applying = (settings: object) => ({
    'gateway apply': () => {
      writeFileSync(file, JSON.stringify(settings));
      return command('apply', file);
    },
    apply: (base: number) => client.gateway.apply(settings, { base }).catch(errorMessage),
  });
  const rollingBack = (revision: number) => ({
    'gateway rollback': () => command('rollback', String(revision)),
    rollback: (base: number) => client.gateway.rollback(revision, { base }).catch(errorMessage),
    dashboard: async (base: number) => (await send(url, { kind: 'rollback', revision, base, reason: '' }))[1],
  });
  const expectAll = async (paths: Record<string, (base: number) => Promise<unknown>>, refusal?: string) => {
    for (const [path, store] of Object.entries(paths)) {
      await client.gateway.apply({}, { base: await liveRevision() });
      const base = await liveRevision();
      const output = await store(base);
      expect([path, (await liveRevision()) > base]).toEqual([path, refusal === undefined]);
      if (refusal !== undefined) expect([path, output]).toEqual([path, expect.stringContaining(refusal)]);
    }
  };
  for (const [settings, refusal] of CASES) {
    await storeUnchecked(client, settings, await liveRevision());
    await expectAll({ ...applying(settings), ...rollingBack(await liveRevision()) }, refusal);
  }
  const samples = [{ request: 'GET /admin/users', reaches: 'other' }];
  await expectAll(applying({ routes: [guarded], samples }), 'must reach other, not app');
});
