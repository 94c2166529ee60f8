import { expect } from 'vitest';
import { IS_THOROUGH } from '../../../support/cases.ts';
import { until } from '../../../support/until.ts';
import type { Caller, NearRole } from './callers.ts';
import { sampleSubsets } from './sample-subsets.ts';

/** Every protected resource contains this text. */
export const MARKER = 'classified';
/** Written only after the former callers have lost their access. */
export const LATE_MARKER: string = `${MARKER}-later`;

export interface Outcome {
  readonly isServed: boolean;
  /** The HTTP status, or its equivalent in another protocol; 0 if the connection has closed without one. */
  readonly status: number;
  readonly text: string;
}

/** A sample request for one entry point of a server. */
export interface Sample {
  readonly name: string;
  /** Why a caller without permission may be served. The response must still lack the marker. */
  readonly open?: string | undefined;
  /** Whether the request changes something, so that entitled callers send it only after the comparison. */
  readonly changes?: boolean | undefined;
  send(caller: Caller): Promise<Outcome>;
}

/** A stream or blocking query. It resolves once the server waits, to a function that returns what has arrived. */
export type Wait = (caller: Caller) => Promise<() => string>;

export type Cell = readonly [Sample, Caller];

const CONCURRENT_MAX = 32;

/** Pairs each sample with each caller. Outside the daily run, the seed chooses `count` callers for each sample. */
export function cellsOf(
  samples: readonly Sample[],
  callers: readonly Caller[],
  count: number = Infinity,
): Cell[] {
  const size = IS_THOROUGH ? callers.length : Math.min(count, callers.length);
  const chosen = sampleSubsets(callers, { size, count: samples.length });
  return samples.flatMap((sample, at) => chosen[at]!.map((caller): Cell => [sample, caller]));
}

/** For each role with nearly the right permission, the samples that it does allow. */
export type NearEntitlements = Partial<Record<NearRole, RegExp>>;

/** Pairs each nearly entitled caller with the samples that its role does not allow. Roles that allow none run only daily. */
export function nearCells(
  samples: readonly Sample[],
  callers: ReadonlyMap<NearRole, Caller>,
  allowed: NearEntitlements,
): Cell[] {
  return [...callers]
    .filter(([role]) => IS_THOROUGH || role in allowed)
    .flatMap(([role, caller]) =>
      cellsOf(
        samples.filter(({ name }) => !allowed[role]?.test(name)),
        [caller],
      ),
    );
}

/** Returns the statuses with which a server may refuse a request. */
export type StatusRule = (cell: Cell) => readonly number[];

/** The usual rule: 401 without valid credentials, and 403 without the permission. */
export const DENIED: StatusRule = ([, caller]) => [isAuthenticated(caller) ? 403 : 401];

/** The rule during a disturbance, when a server may also be unable to decide. */
export function orUnavailable(rule: StatusRule): StatusRule {
  return (cell) => [...rule(cell), 503];
}

/** The rule for callers without permission: none is served, none sees a marker, and each gets the documented status. */
export async function expectRefused(cells: readonly Cell[], statusesOf: StatusRule): Promise<void> {
  const violations: string[] = [];
  await forEach(cells, async ([sample, caller]) => {
    const statuses = statusesOf([sample, caller]);
    // An election refuses retryably, a handshake that is too slow gets no response, and a write whose refusal is
    // too slow times out with 504.
    const { isServed, status, text } = await until(
      `a decision on ${sample.name}, ${caller.name}`,
      async () => {
        const outcome = await sample.send(caller);
        const isUndecided =
          [0, 503, 504].includes(outcome.status) &&
          !statuses.includes(outcome.status) &&
          sample.open === undefined;
        return (!isUndecided || outcome.text.includes(MARKER)) && outcome;
      },
    );
    const isRefused = !isServed && statuses.includes(status);
    if ((!isRefused && sample.open === undefined) || text.includes(MARKER))
      violations.push(`${sample.name}, ${caller.name}: ${status} ${text.slice(0, 100)}`);
  });
  expect(violations).toEqual([]);
}

/** Waits until each caller is served, since an election or a reconnection refuses retryably. */
export async function expectServed(cells: readonly Cell[]): Promise<void> {
  await forEach(cells, async ([sample, caller]) => {
    let last: Outcome | undefined;
    await until(sample.name, async () => (last = await sample.send(caller)).isServed).catch((cause) => {
      throw new Error(`${sample.name} does not serve ${caller.name}: ${last?.text}`, { cause });
    });
  });
}

/** Opens each wait as the used and the valid callers. Call the result after writing `LATE_MARKER`. */
export async function beginWaits(
  waits: Readonly<Record<string, Wait>>,
  callers: readonly Caller[],
): Promise<() => Promise<void>> {
  const opened: { name: string; isValid: boolean; read: () => string }[] = [];
  for (const [name, wait] of Object.entries(waits))
    for (const caller of callers.filter((each) => isUsed(each) || isValid(each)))
      opened.push({ name: `${name}, ${caller.name}`, isValid: isValid(caller), read: await wait(caller) });
  return async () => {
    for (const { name, read } of opened.filter((each) => each.isValid))
      await until(name, () => read().includes(LATE_MARKER));
    const leaks = opened.filter((each) => !each.isValid && each.read().includes(LATE_MARKER));
    expect(leaks.map(({ name }) => name)).toEqual([]);
  };
}

/** Neighbours and demoted users have valid credentials, and other permissions than a request needs. */
export const isAuthenticated = ({ name }: Caller): boolean => /neighbour|demoted/.test(name);
export const isUsed = ({ name }: Caller): boolean => name.startsWith('used-');
export const isValid = ({ entitled }: Caller): boolean => entitled === 'always';

async function forEach(cells: readonly Cell[], run: (cell: Cell) => Promise<void>): Promise<void> {
  const pending = cells.values();
  const work = async (): Promise<void> => {
    for (const cell of pending) await run(cell);
  };
  await Promise.all(Array.from({ length: CONCURRENT_MAX }, work));
}
