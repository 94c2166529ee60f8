import { expect, onTestFinished, test } from 'vitest';
import { nodeConfig, startNode } from '../../src/index.ts';
import { clientOf } from '../client/fixture.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

test("a complete configuration with release 0.17's limits compiles, and starts a node", async () => {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const members = [{ id: 1, address }];
  const config = nodeConfig({ id: 1, clusterId: 'test', members, directory: temporaryDirectory() });
  const { slowNodeFactor, slowNodeMs, slowProbeMs, slowHandoverMs, stateStallMs, ...limits } = config.limits;
  const node = await startNode({ ...config, limits });
  onTestFinished(() => node.stop());
  const { kv } = clientOf([address]);
  await kv.put('a', '1');
  expect(await kv.get('a')).toMatchObject({ version: 1 });
});
