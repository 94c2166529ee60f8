import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LocalCluster } from '../../../../../cluster/local-cluster.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run } from '../../../run-cli.ts';
import { setUpNode } from '../../../set-up-node.ts';

test('no local cluster is created in a directory that `backup restore` has filled', async () => {
  const { endpoints } = (await setUpNode()).cluster;
  const cwd = temporaryDirectory();
  const path = join(cwd, 'restored');
  await run(['backup', 'save', 'monday.backup'], { endpoints, cwd });
  expect(await run(['backup', 'restore', 'monday.backup', path], { cwd })).toMatchObject({ status: 0 });
  const files = readdirSync(path);
  const firstPort = (await freePorts(1))[0]!;
  await expect(LocalCluster.create({ path, size: 1, firstPort })).rejects.toThrow('npx kvorum node --dir');
  expect(readdirSync(path)).toEqual(files);
});
