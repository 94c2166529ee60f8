import * as fc from 'fast-check';

/** What an operator does. IDs and hosts come from small ranges, so that many are stale, repeated or taken. */
export type Step =
  | {
      readonly kind: 'join';
      readonly host: number;
      readonly as: 'voter' | 'learner' | 'spare';
      readonly replaces?: number;
      /** Whether the first attempt dies after the cluster has admitted it. */
      readonly isRetried?: boolean;
    }
  | { readonly kind: 'remove' | 'promote' | 'hold' | 'release' | 'spare-off' | 'kill'; readonly id: number }
  | { readonly kind: 'spare'; readonly id: number; readonly hours: number }
  /** With `hours`, a node that has `--spare` gets this `--after`. With `host`, it moves. */
  | { readonly kind: 'restart'; readonly id: number; readonly hours?: number; readonly host?: number };

/** `--after` of a node that joins as a spare. No run lasts long enough for a spare to act. */
export const JOIN_HOURS = 1;

const id = fc.constantFrom(3, 4, 4, 4, 5, 5, 1, 2, 6);
const host = fc.integer({ min: 1, max: 8 });
const hours = fc.integer({ min: 1, max: 3 });

const join: fc.Arbitrary<Step> = fc.oneof(
  fc.record(
    {
      kind: fc.constant('join'),
      host,
      as: fc.constantFrom('voter', 'voter', 'learner'),
      replaces: id,
      isRetried: fc.boolean(),
    },
    { requiredKeys: ['kind', 'host', 'as'] },
  ),
  fc.record({ kind: fc.constant('join'), host, as: fc.constant('spare') }),
);

const step: fc.Arbitrary<Step> = fc.oneof(
  { arbitrary: join, weight: 3 },
  {
    arbitrary: fc.record({
      kind: fc.constantFrom('remove', 'promote', 'hold', 'hold', 'release', 'spare-off', 'kill'),
      id,
    }),
    weight: 5,
  },
  { arbitrary: fc.record({ kind: fc.constant('spare'), id, hours }), weight: 1 },
  {
    arbitrary: fc.record({ kind: fc.constant('restart'), id, hours, host }, { requiredKeys: ['kind', 'id'] }),
    weight: 3,
  },
);

/** A sequence of steps, some of which the operator repeats. */
export const steps: fc.Arbitrary<readonly Step[]> = fc
  .array(fc.tuple(step, fc.constantFrom(1, 1, 1, 2)), { maxLength: 12, size: 'max' })
  .map((all) => all.flatMap(([each, times]) => Array.from({ length: times }, () => each)));

/** Sequences that every run plays. */
export const EXAMPLES: readonly (readonly Step[])[] = [
  // The same replacement, a month later.
  [
    { kind: 'hold', id: 3 },
    { kind: 'kill', id: 3 },
    { kind: 'join', host: 3, as: 'voter', replaces: 3, isRetried: true },
    { kind: 'restart', id: 4 },
    { kind: 'kill', id: 4 },
    { kind: 'join', host: 5, as: 'voter', replaces: 3 },
    { kind: 'hold', id: 3 },
  ],
  // The ID of the joining node itself.
  [{ kind: 'join', host: 4, as: 'voter', replaces: 4 }],
  // The address of a member that has moved.
  [
    { kind: 'restart', id: 3, host: 7 },
    { kind: 'kill', id: 3 },
    { kind: 'join', host: 7, as: 'voter' },
    { kind: 'join', host: 7, as: 'voter', replaces: 2 },
    { kind: 'join', host: 7, as: 'voter', replaces: 3 },
  ],
  // Restarts of a spare.
  [
    { kind: 'join', host: 4, as: 'spare' },
    { kind: 'spare-off', id: 4 },
    { kind: 'restart', id: 4 },
    { kind: 'restart', id: 4, hours: 2 },
    { kind: 'spare', id: 4, hours: 3 },
    { kind: 'restart', id: 4 },
    { kind: 'join', host: 5, as: 'learner', replaces: 4 },
    { kind: 'remove', id: 4 },
  ],
];
