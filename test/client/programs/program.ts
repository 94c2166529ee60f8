/** Generates user programs: two deployments of one collection with different schemas, and the calls that they make. */

import * as fc from 'fast-check';

/** Describes a schema. A field that is `absent` is unknown to the deployment. */
export interface Deployment {
  readonly library: 'zod' | 'valibot' | 'arktype' | 'field';
  readonly roles: readonly ['member'] | readonly ['member', 'owner'];
  readonly role: 'optional' | 'default';
  readonly credits: 'absent' | 'optional' | 'default';
  readonly note: 'absent' | 'optional';
  readonly cents: 'absent' | 'optional';
  readonly comments: 'absent' | 'optional';
  /** Whether a refinement requires that `credits` do not exceed `limit`. */
  readonly isRefined: boolean;
  /** What computes `login` from `name`. */
  readonly login: 'absent' | 'schema' | 'derive';
}

export type Account = Readonly<Record<string, unknown>>;

export interface Write {
  /** `change` is an update with a function. `append` reads the comments, and patches them with one more. */
  readonly kind: 'insert' | 'upsert' | 'replace' | 'patch' | 'change' | 'append' | 'delete';
  readonly id: string;
  readonly fields: Account;
  readonly isAwaited: boolean;
}

export interface Step {
  readonly by: 0 | 1;
  /** One write, or those of a transaction, which have different keys. */
  readonly writes: readonly Write[];
  readonly isTransaction: boolean;
  readonly option: 'none' | 'held fence' | 'lost fence' | 'aborted signal';
}

export interface Program {
  readonly deployments: readonly [Deployment, Deployment];
  readonly steps: readonly Step[];
}

export const KEYS: readonly string[] = ['a', 'b'];
const of = fc.constantFrom;

const deployment = fc
  .record<Deployment>({
    library: of('zod', 'valibot', 'arktype', 'field'),
    roles: of<Deployment['roles']>(['member'], ['member', 'owner']),
    role: of('optional', 'default'),
    credits: of('absent', 'optional', 'default'),
    note: of('absent', 'optional'),
    cents: of('absent', 'optional'),
    comments: of('absent', 'optional'),
    isRefined: fc.boolean(),
    login: of('absent', 'schema', 'derive'),
  })
  .map((each): Deployment => {
    if (each.library !== 'field') return { ...each, isRefined: each.isRefined && each.credits !== 'absent' };
    // `field` types have neither transformations nor refinements.
    const login = each.login === 'schema' ? 'derive' : each.login;
    return { ...each, isRefined: false, login };
  });

const VALUES = {
  name: of('Ann', 'Bob', 'Cy', 'Di', 'Eve', 'Flo', undefined),
  role: of('member', 'member', 'owner', undefined),
  credits: of(10, 80, undefined),
  limit: of(50, 100, undefined),
  note: of('one', 'two', undefined),
  cents: of(1, 2, undefined),
  comments: of([{ text: 'Q&A' }], [{ text: 'plain' }, { text: 'R&D' }], undefined),
};

function writeBy(by: Deployment, id: string): fc.Arbitrary<Write> {
  const kind = of(
    'insert',
    'upsert',
    'upsert',
    'upsert',
    'replace',
    'patch',
    'patch',
    'change',
    'append',
    'delete',
  );
  return fc
    .record({
      kind,
      fields: fc.record(VALUES, { requiredKeys: ['name'] }),
      mask: fc.nat(127),
      isAwaited: fc.boolean(),
    })
    .map(({ kind: given, fields, mask, isAwaited }): Write => {
      const isWhole = given === 'insert' || given === 'upsert' || given === 'replace';
      const named = Object.entries(fields).filter(([name, value], at) => {
        // A program names a field that its schema lacks only to remove it.
        if (by[name as keyof Deployment] === 'absent' && value !== undefined) return false;
        return (isWhole && name === 'name') || (mask >> at) % 2 === 1;
      });
      const isPossible = given !== 'append' || by.comments !== 'absent';
      return { kind: isPossible ? given : 'patch', id, fields: Object.fromEntries(named), isAwaited };
    });
}

function stepBy(deployments: Program['deployments'], by: 0 | 1): fc.Arbitrary<Step> {
  const writes = fc.tuple(...KEYS.map((id) => writeBy(deployments[by], id)));
  const option = fc.oneof(
    { weight: 5, arbitrary: of('none') },
    of('held fence', 'lost fence', 'aborted signal'),
  );
  return fc.tuple(writes, of<0 | 1 | 'all'>(0, 0, 0, 1, 'all'), option).map(([all, which, chosen]) => ({
    by,
    writes: which === 'all' ? all : all.slice(which, which + 1),
    isTransaction: which === 'all',
    option: chosen,
  }));
}

export const program: fc.Arbitrary<Program> = fc.tuple(deployment, deployment).chain((deployments) => {
  const step = fc.oneof(stepBy(deployments, 0), stepBy(deployments, 1));
  return fc.array(step, { maxLength: 24, size: 'max' }).map((steps) => ({ deployments, steps }));
});
