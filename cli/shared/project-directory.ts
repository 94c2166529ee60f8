import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { DEFAULT_DIRECTORY } from '../../src/client/default-endpoints.ts';
import { CLUSTER_FILE, findProjectClusters } from '../../src/client/target/project-cluster.ts';
import { note } from '../output/output.ts';

/** A `preAction` hook for commands on an existing local cluster. Without one in the working directory, `--dir` becomes the project's. */
export function useProjectDirectory(command: Command): void {
  if (command.getOptionValueSource('dir') !== 'default' || existsSync(`${DEFAULT_DIRECTORY}/${CLUSTER_FILE}`))
    return;
  const clusters = findProjectClusters();
  const { directory } = clusters.find(({ isRunning }) => isRunning) ?? clusters[0] ?? {};
  if (directory === undefined) return;
  command.setOptionValue('dir', directory);
  if (command.getOptionValue('json') !== true) note(`using the project's cluster in ${directory}`);
}
