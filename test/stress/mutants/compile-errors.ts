import { join } from 'node:path';
import { createFileSystemLayer } from 'typescript/fs';
import { API } from 'typescript/sync';
import { type Mutant, mutatedSources } from './mutant.ts';

/** The mutated source of a file, and the mutant that it belongs to. */
interface MutatedFile {
  readonly mutant: string;
  readonly source: string;
}

/**
 * Returns a line for each type error in the files that these mutants change. A mutant runs without type checks, so one
 * that uses a renamed variable would otherwise count as found by its `ReferenceError`. A mutant may leave code unused.
 */
export function compileErrors(root: string, mutants: readonly Mutant[]): readonly string[] {
  const api = new API({ cwd: root });
  const config = join(root, 'tsconfig.json');
  try {
    const original = api.createSnapshot({ openProjects: [config] });
    return inRounds(root, mutants).flatMap((round) => {
      const files = [...round].map(([file, { source }]) => [join(root, file), source] as const);
      using snapshot = original.update({ fileSystem: createFileSystemLayer(files), ensurePrograms: true });
      const { program } = snapshot.getConfiguredProject(config)!;
      return [...round].flatMap(([file, { mutant }]) =>
        [
          ...program.getSyntacticDiagnostics(join(root, file)),
          ...program.getSemanticDiagnostics(join(root, file)),
        ]
          .filter(({ reportsUnnecessary }) => reportsUnnecessary !== true)
          .map(({ code, text }) => `${mutant}: TS${code} ${text}`),
      );
    });
  } finally {
    api.close();
  }
}

/** Groups mutants that change different files, since the compiler takes half a second to load each change. */
function inRounds(root: string, mutants: readonly Mutant[]): readonly ReadonlyMap<string, MutatedFile>[] {
  const rounds: Map<string, MutatedFile>[] = [];
  for (const mutant of mutants) {
    const sources = [...mutatedSources(root, mutant)];
    let round = rounds.find((files) => sources.every(([file]) => !files.has(file)));
    if (round === undefined) {
      round = new Map();
      rounds.push(round);
    }
    for (const [file, source] of sources) round.set(file, { mutant: mutant.name, source });
  }
  return rounds;
}
