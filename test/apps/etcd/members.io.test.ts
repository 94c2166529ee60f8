import { expect, test } from 'vitest';
import { alarmsOf } from '../../../src/apps/etcd/members/maintenance-calls.ts';
import type { Alarm } from '../../../src/wire/client-frames.ts';
import { EtcdFixture } from './etcd-fixture.ts';

test('the member list has the URLs of the etcd-compatible servers, and the status names the leader', async () => {
  const etcd = await EtcdFixture.start({ advertise: '127.0.0.1' });
  const list = async (): Promise<{ readonly clientURLs?: readonly string[] }[]> =>
    (await etcd.json('/v3/cluster/member/list', {})).body.members;
  await expect.poll(list).toMatchObject([{ ID: '1', name: 'n1', clientURLs: [etcd.server.url] }]);
  const { body: status } = await etcd.json('/v3/maintenance/status', {});
  expect(status).toMatchObject({ leader: '1', header: { member_id: '1' } });
  expect(status.version).toMatch(/^3\.5\.\d+$/);
  expect(Number(status.raftIndex)).toBeGreaterThan(0);
  expect((await etcd.json('/v3/maintenance/alarm', {})).body.alarms).toBeUndefined();
  expect((await etcd.json('/v3/maintenance/defragment', {})).status).toBe(200);
  expect(etcd.bugs).toEqual([]);
});

test('unsupported and invalid calls fail with a reason, and name the Kvorum command if there is one', async () => {
  const etcd = await EtcdFixture.start();
  const { body } = await etcd.json('/v3/maintenance/hash', {});
  expect(body).toMatchObject({ code: 12, message: expect.stringContaining('npx kvorum status') });
  for (const ID of ['0', '9', '10276657743932975437'])
    expect((await etcd.json('/v3/cluster/member/remove', { ID })).body.message).toBe(
      'etcdserver: member not found',
    );
  expect((await etcd.json('/v3/cluster/member/promote', { ID: '1' })).body.message).toBe(
    'etcdserver: can only promote a learner member',
  );
  const moved = await etcd.json('/v3/maintenance/transfer-leadership', { targetID: '9' });
  expect(moved.body).toMatchObject({ code: 9, message: 'etcdserver: bad leader transferee' });
});

const alarm = (code: Alarm['code'], kind: Alarm['kind']): Alarm => ({ code, kind, message: '' });

test('only a full or corrupt store raises an etcd alarm', () => {
  const counts = { stateBytesUsed: 99, stateBytesMax: 100 };
  const full = { nodeId: 2, alarms: [alarm('NO_SPACE', 'store-full')], counts };
  expect(alarmsOf({ ...full, counts: { ...counts, stateBytesUsed: 85 } })).toEqual([]);
  const disk = { nodeId: 2, alarms: [alarm('NO_SPACE', 'disk-full')], counts: {} };
  expect(alarmsOf(disk)).toEqual([{ memberID: 2n, alarm: 'NOSPACE' }]);
  expect(alarmsOf(full)).toEqual([{ memberID: 2n, alarm: 'NOSPACE' }]);
  const quota = { nodeId: 2, alarms: [alarm('NO_SPACE', 'quota-full')], counts: {} };
  expect(alarmsOf(quota)).toEqual([]);
  const others = {
    nodeId: 2,
    alarms: [alarm('BACKUP_LATE', 'backup-late'), alarm('STATE_CORRUPT', 'state-damaged')],
    counts: {},
  };
  expect(alarmsOf(others)).toEqual([{ memberID: 2n, alarm: 'CORRUPT' }]);
});
