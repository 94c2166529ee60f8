/** The property of backup plans across crashes of the shipper, and reverts of all nodes to an earlier copy. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { cases } from '../../support/cases.ts';
import { RevertedSite } from './reverted-site.ts';

const REFUSALS = ['AMBIGUOUS_HISTORY', 'NOT_FOUND', 'BACKUP_CORRUPT'];
const codeOf = (error: { code: string }): string => error.code;

const ACTIONS: Readonly<Record<string, (site: RevertedSite, pick: number) => Promise<unknown>>> = {
  write: async (site) => site.isShipped(await site.write()),
  'back up': (site) => site.shipping.takeBackup(),
  crash: (site) => site.crash(new Error('crash')),
  copy: (site) => site.copy(),
  revert: (site, pick) => site.revert([0, 2, 50][pick % 3]),
  restore: expectExactOrRefused,
};

async function expectExactOrRefused(site: RevertedSite, pick: number): Promise<void> {
  const chosen = site.moments[pick % site.moments.length]!;
  const { revision, wallMs, keys } = chosen;
  // At the time of a lost write, the surviving history has the state of the copy.
  const copies = site.mayBeLost(chosen) ? keys.map((_, count) => keys.slice(0, count)) : [];
  expect([keys, ...copies, ...REFUSALS]).toContainEqual(await site.restore({ wallMs }).catch(codeOf));
  // Several histories may have had a revision, and the destination may hold any one of them.
  const states = site.moments.map((each) => each.keys);
  for (const moment of [{ revision }, {}])
    expect([...states, ...REFUSALS]).toContainEqual(await site.restore(moment).catch(codeOf));
}

const options = fc.record({
  size: fc.constantFrom(1, 1, 3),
  isEncrypted: fc.boolean(),
  isBlind: fc.constantFrom(false, false, true),
});
const steps = fc.array(fc.tuple(fc.constantFrom('write', ...Object.keys(ACTIONS)), fc.nat(999)), {
  minLength: 5,
  maxLength: 12,
});

/** After these reverts, a pipe's new segments have the indexes of some of the lost ones, or of all. */
const SAME_INDEXES = [
  ['copy', 'back up', 'back up', 'crash', 'write', 'write', 'back up', 'write', 'revert'],
  ['write', 'write', 'revert', 'write', 'write', 'back up'],
].map((kinds, at): [{ size: 1; isEncrypted: boolean; isBlind: boolean }, [string, number][]] => [
  { size: 1, isEncrypted: at === 1, isBlind: true },
  kinds.map((kind, pick) => [kind, kind === 'revert' ? 0 : pick]),
]);

/** Each case is a test, so that the timeout detects a hang however many cases there are. Shrinking would take too long. */
const CASES = await fc.sample(fc.tuple(options, steps), { numRuns: cases(30), examples: SAME_INDEXES });

test.each(CASES)(
  'a restore gives one history or refuses, and only a rollback needs an operator: %j %j',
  async (chosen, plan) => {
    await using site = await RevertedSite.start(chosen);
    for (const [kind, pick] of plan) await ACTIONS[kind]!(site, pick);
    const wasReverted = plan.some(([kind]) => kind === 'revert');
    const last = await site.write();
    if (await site.isShipped(last))
      expect([last.keys, ...(wasReverted ? ['AMBIGUOUS_HISTORY'] : [])]).toContainEqual(
        await site.restore().catch(codeOf),
      );
    else expect(wasReverted).toBe(true);
    const { revision, keys } = site.moments[0]!;
    expect(await site.restore({ revision })).toEqual(keys);
    for (const [, pick] of plan) await expectExactOrRefused(site, pick);
  },
);
