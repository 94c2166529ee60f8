import { expect, onTestFinished, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { type AccessState, followAccessChanges } from '../../../src/client/auth/follow-access-changes.ts';
import { PROGRAM, startNode } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

test('a server learns of changed permissions from a node of 0.20, and exactly after its upgrade', async () => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = ['--id=1', '--cluster-id=test', `--members=1=${address}`, `--dir=${temporaryDirectory()}`];
  const old = startNode([(await builtCommit('07bda401')).program, 'node', ...flags]);
  const client = clientOf([address]);
  const [states, stop] = [[] as AccessState[], new AbortController()];
  onTestFinished(() => stop.abort());
  await client.kv.put('a', '1');
  void followAccessChanges(client, stop.signal, {
    onState: (state) => states.push(state),
    onDenied: expect.fail,
  });
  await until('the first state', () => states.pop());
  await client.auth.addUser('ann');
  await until('the change', () => states.some(({ hasChanged }) => hasChanged));

  old.process.kill();
  await old.ended;
  startNode([PROGRAM, 'node', ...flags]);
  await until('the upgrade', () => states.at(-1)?.changedRevision === 0);
  const { revision } = await client.kv.put('a', '2');
  await client.auth.deleteUser('ann');
  await client.kv.put('a', '3');
  await until('the deletion', () => states.at(-1)?.changedRevision === revision + 1);
  await until('no further change', () => states.at(-1)?.hasChanged === false);
});
