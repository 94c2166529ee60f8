import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { AgentDirectory } from '../../../src/apps/consul/agent/agent-directory.ts';
import { presenceOf } from '../../../src/apps/consul/agent/service-definition.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('of overlapping saves and removals of a service, the last one counts', async () => {
  const directory = new AgentDirectory(temporaryDirectory());
  const definition = presenceOf('one');
  const property = fc.property(fc.array(fc.boolean(), { minLength: 2 }), async (saves) => {
    const changes: Promise<void>[] = [];
    for (const [at, isSave] of saves.entries()) {
      changes.push(
        isSave
          ? directory.save({ definition, outcomes: {}, maintenance: String(at) })
          : directory.remove(definition),
      );
      await Promise.resolve();
    }
    await Promise.all(changes);
    const expected = saves.at(-1) === true ? [{ maintenance: String(saves.length - 1) }] : [];
    expect(await directory.read(expect.unreachable)).toMatchObject(expected);
  });
  await fc.assert(property, { numRuns: 15 });
});
