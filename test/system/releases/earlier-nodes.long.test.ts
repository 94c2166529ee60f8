/** Releases below the minimum protocol version and this one refuse each other, and say how to go on. */

import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { connect } from '../../../src/client/client.ts';
import type * as kvorum from '../../../src/index.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { IS_THOROUGH } from '../../support/cases.ts';
import { probe } from '../../support/probe.ts';
import { PROTOCOL_11 } from '../../support/protocols.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { RELEASES } from './releases.ts';
import { startRelease } from './upgrade-steps.ts';

const REFUSED = RELEASES.filter(({ protocol }) => protocol < PROTOCOL_VERSION_MIN).slice(
  IS_THOROUGH ? 0 : -1,
);

test.each(REFUSED)(
  'nodes of $number ($commit) refuse this client and node, and keep serving',
  async ({ commit }) => {
    await using cluster = await ProcessCluster.create(3);
    const { local, endpoints } = cluster;
    const released = await startRelease(cluster, commit);
    await using client = connect(endpoints, { timeoutMs: 60_000 });
    const error = await client.kv.put('new', '').catch((error: unknown) => error);
    expect(error).toMatchObject({ code: 'CONFIG_INVALID', outcome: 'not-applied' });
    const { message, advice } = error as StoreError;
    expect(`${message} ${advice}`).toMatch(/0\.24.*stop all/is);

    local.program = undefined;
    await local.stop([3]);
    cluster.startExtra({ id: 3, dataOf: 3 });
    await cluster.logged(3, /peer refused.*Stop all nodes/);
    expect((await probe(`http://${endpoints[2]}/ready`)).status).toBe(503);
    await using oldClient = released.connect(endpoints.slice(0, 2), { timeoutMs: 60_000 });
    await oldClient.kv.put('old', '');
    expect((await oldClient.kv.range({ prefix: '' })).entries.map(({ key }) => key)).toEqual(['old']);
  },
);

// The clients before 0.11 announce no version, so a node cannot tell them from a web page.
test.each(REFUSED.filter(({ protocol }) => protocol >= PROTOCOL_11))(
  'a client of $number is refused before it writes',
  async ({ commit }) => {
    await using cluster = await InProcessCluster.start(1);
    const released = (await import((await builtCommit(commit)).library)) as typeof kvorum;
    await using oldClient = released.connect(cluster.address(1), { timeoutMs: 60_000 });
    await expect(oldClient.kv.put('old', '')).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      message: expect.stringContaining('upgrade its package kvorum'),
    });
    await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
    expect(await client.kv.get('old')).toBeUndefined();
  },
);
