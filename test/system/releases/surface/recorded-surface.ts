/**
 * What users' programs can rely on in the last release, stored as `KIND.json`. After adding a release to `RELEASES`,
 * run this folder's tests with `RECORD=1`.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BuiltCommit, builtCommit } from '../../../../bench/targets/built-commit.ts';
import { RELEASES } from '../releases.ts';

type Kind = 'exports' | 'commands' | 'exit-statuses' | 'json' | 'routes';

/** Features by their owner, such as the flags of a command. A feature contains no space. */
export type Surface = Readonly<Record<string, readonly string[]>>;

interface Recorded {
  readonly commit: string;
  /** Space-separated features, by owner. */
  readonly features: Readonly<Record<string, string>>;
}

const { commit: LAST_COMMIT } = RELEASES.at(-1)!;

/** Records the surface of the last release, if `RECORD` is set. */
export async function recordOnRequest(
  kind: Kind,
  read: (build: BuiltCommit) => Promise<Surface>,
): Promise<void> {
  if (process.env['RECORD'] === undefined) return;
  const owners = Object.entries(await read(await builtCommit(LAST_COMMIT)))
    .map(([owner, features]) => [owner, [...new Set(features)].toSorted().join(' ')] as const)
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  const recorded: Recorded = { commit: LAST_COMMIT, features: Object.fromEntries(owners) };
  writeFileSync(fileOf(kind), `${JSON.stringify(recorded, undefined, 2)}\n`);
}

/** Returns the surface of the last release. */
export function releasedSurface(kind: Kind): Surface {
  const { commit, features } = JSON.parse(readFileSync(fileOf(kind), 'utf8')) as Recorded;
  if (commit !== LAST_COMMIT) throw new Error(`${kind}.json is outdated: run this test with RECORD=1`);
  return Object.fromEntries(Object.entries(features).map(([owner, all]) => [owner, all.split(' ')]));
}

/** Lists what `current` lacks: `OWNER` if all of it is gone, and otherwise `OWNER: FEATURE`. */
export function lostFeatures(kind: Kind, current: Surface): readonly string[] {
  return Object.entries(releasedSurface(kind)).flatMap(([owner, features]) => {
    const kept = current[owner];
    if (kept === undefined) return owner;
    return features.filter((feature) => !kept.includes(feature)).map((feature) => `${owner}: ${feature}`);
  });
}

/** Returns the directory that holds the sources of a build. */
export function rootOf({ program }: BuiltCommit): string {
  return program.slice(0, program.lastIndexOf('/dist/'));
}

function fileOf(kind: Kind): string {
  return join(import.meta.dirname, `${kind}.json`);
}
