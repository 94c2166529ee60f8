/**
 * What users' programs can rely on in each release, stored as `KIND.json`. A release lists only what it added. After
 * adding a release to `RELEASES`, run this folder's tests with `RECORD=1`.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BuiltCommit, builtCommit } from '../../../../bench/targets/built-commit.ts';
import { RELEASES } from '../releases.ts';

type Kind = 'exports' | 'commands' | 'exit-statuses' | 'json' | 'routes';

/** Features by their owner, such as the flags of a command. A feature contains no space. */
export type Surface = Readonly<Record<string, readonly string[]>>;

/** Space-separated features, by release and owner. */
type Recorded = Record<string, Record<string, string>>;

/** Records the surface of each release that the file lacks, if `RECORD` is set. */
export async function recordOnRequest(
  kind: Kind,
  read: (build: BuiltCommit) => Promise<Surface>,
): Promise<void> {
  if (process.env['RECORD'] === undefined) return;
  const recorded = readRecorded(kind);
  for (const { commit } of RELEASES) {
    if (commit in recorded) continue;
    const surface = await read(await builtCommit(commit));
    const added = Object.entries(surface).flatMap(([owner, features]) => {
      const known = new Set(Object.values(recorded).flatMap((earlier) => earlier[owner]?.split(' ') ?? []));
      const own = [...new Set(features)].filter((feature) => !known.has(feature));
      return own.length === 0 ? [] : [[owner, own.toSorted().join(' ')] as const];
    });
    recorded[commit] = Object.fromEntries(added.toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }
  writeFileSync(fileOf(kind), `${JSON.stringify(recorded, undefined, 2)}\n`);
}

/** Returns every feature of this kind that a release has, with the first release that has it. */
export function releasedFeatures(
  kind: Kind,
): readonly { readonly commit: string; readonly owner: string; readonly feature: string }[] {
  const recorded = readRecorded(kind);
  return RELEASES.flatMap(({ commit }) => {
    const added = recorded[commit];
    if (added === undefined) throw new Error(`${kind}.json lacks ${commit}: run this test with RECORD=1`);
    return Object.entries(added).flatMap(([owner, features]) =>
      features.split(' ').map((feature) => ({ commit, owner, feature })),
    );
  });
}

/** Describes each released feature that `current` lacks. */
export function lostFeatures(kind: Kind, current: Surface): readonly string[] {
  return releasedFeatures(kind)
    .filter(({ owner, feature }) => current[owner]?.includes(feature) !== true)
    .map(({ commit, owner, feature }) => `${owner}: ${feature} (since ${commit})`);
}

/** Returns the directory that holds the sources of a build. */
export function rootOf({ program }: BuiltCommit): string {
  return program.slice(0, program.lastIndexOf('/dist/'));
}

function readRecorded(kind: Kind): Recorded {
  return JSON.parse(readFileSync(fileOf(kind), 'utf8')) as Recorded;
}

function fileOf(kind: Kind): string {
  return join(import.meta.dirname, `${kind}.json`);
}
