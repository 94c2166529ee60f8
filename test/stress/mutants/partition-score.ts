/** Runs the partition properties alone against mutants, to measure how much they can find. */

import { execFile } from 'node:child_process';
import { cpSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { applyMutant } from './apply-mutant.ts';
import { readMutant } from './mutant.ts';
import type { PartitionResult } from './seek-partitions.ts';

type Nodes = 'real' | 'simulated' | 'virtual';

/** The sections of the design page whose mutants count. */
const SECTIONS = new Set(['Election', 'Commit', 'Reads', 'Exactly-once writes', 'Membership']);
const SEEK = 'dist/test/stress/mutants/seek-partitions.js';
const NEEDED = [
  'cluster',
  'test/node/memory-storages.js',
  'test/node/storage/contract',
  'test/support',
  'test/stress/faults',
  'test/system/partitions',
  'test/testing/simulation/partitions',
];

/** Returns the names of the mutants that make up the score. */
export function scoredMutants(root: string): readonly string[] {
  return readFileSync(join(root, 'src/docs/concepts/design.md'), 'utf8')
    .split(/^## /m)
    .filter((section) => SECTIONS.has(section.slice(0, section.indexOf('\n'))))
    .flatMap((section) => section.match(/(?<=`)[\w-]+(?=` \|$)/gm) ?? []);
}

/** Returns the nodes on which a mutant can show. The simulator does not run the shipped client. */
export function nodesFor(root: string, name: string): Nodes {
  const { isForClient, replacements } = readMutant(root, name);
  if (isForClient === true) return 'virtual';
  return replacements.some(({ file }) => file.startsWith('src/client/')) ? 'real' : 'simulated';
}

/** Returns a copy of the build with a mutant and the partition properties. The caller must remove it. */
export async function plantMutant(root: string, name: string): Promise<string> {
  const scratch = await applyMutant(root, name);
  for (const path of [SEEK, ...NEEDED.map((directory) => `dist/${directory}`)])
    cpSync(join(root, path), join(scratch, path), { recursive: true });
  symlinkSync(join(root, 'dist/package'), join(scratch, 'dist/package'));
  return scratch;
}

export async function seekMutant(root: string, name: string, seed: string): Promise<PartitionResult> {
  const scratch = await plantMutant(root, name);
  try {
    return await seekInBuild(scratch, nodesFor(root, name), seed);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

export async function seekInBuild(root: string, nodes: Nodes, seed: string): Promise<PartitionResult> {
  const { stdout } = await promisify(execFile)(process.execPath, [join(root, SEEK), nodes, seed]);
  return JSON.parse(stdout) as PartitionResult;
}
