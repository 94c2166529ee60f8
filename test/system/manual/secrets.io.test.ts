import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUpNode } from '../../cli/set-up-node.ts';
import { clientOf } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { shellIn } from './shell-in.ts';

const PAGE = 'src/docs/guides/secrets.md';

test('the session of the guide stores a secret, imports another, and adds a reader', async () => {
  const { endpoints } = (await setUpNode()).cluster;
  const cwd = temporaryDirectory();
  const type = shellIn(cwd, {
    KVORUM_ENDPOINTS: endpoints.join(),
    KVORUM_IDENTITY_FILE: join(cwd, 'app.key'),
  });
  expect(await type(PAGE, 'keygen app.key')).toMatch(/hunter2hunter2$/);
  await type(PAGE, 'secret encrypt');
  await type(PAGE, 'keygen ops.key');
  const { secrets } = clientOf(endpoints, { identityFile: join(cwd, 'ops.key') });
  expect((await secrets.get('config/secrets/DB_PASSWORD'))?.text()).toBe('hunter3');
});
