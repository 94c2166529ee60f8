/** Runs the partition properties alone against mutants, to measure how much they can find. */

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { mutantEnvironment, readMutant } from './mutant.ts';
import type { PartitionResult } from './seek-partitions.ts';

type Nodes = 'real' | 'simulated' | 'virtual';

/** The sections of the design page whose mutants count. */
const SECTIONS = new Set(['Election', 'Commit', 'Reads', 'Exactly-once writes', 'Membership']);
const SEEK = join(import.meta.dirname, 'seek-partitions.ts');

/** Returns the names of the mutants that make up the score. */
export function scoredMutants(root: string): readonly string[] {
  return readFileSync(join(root, 'src/core/design/design.md'), 'utf8')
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

/** Runs the partition properties with a mutant, or else with the correct sources. */
export async function seekViolation(nodes: Nodes, seed: string, mutant?: string): Promise<PartitionResult> {
  const env = { ...process.env, ...mutantEnvironment(mutant) };
  const { stdout } = await promisify(execFile)(process.execPath, [SEEK, nodes, seed], { env });
  return JSON.parse(stdout) as PartitionResult;
}
