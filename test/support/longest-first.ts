import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { LONGEST } from './test-files.ts';

/** Starts the longest files first, so that no CPU sits idle waiting for one of them at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    // The default order depends on the durations of the previous run.
    const sorted = files.toSorted((one, other) => (one.moduleId < other.moduleId ? -1 : 1));
    // The fast tests come next, so that results appear from the start. Mixing projects would restart the workers.
    const projects = [...new Set(sorted.map(({ project }) => project))].toSorted(
      (one, other) => Number(other.name === 'fast') - Number(one.name === 'fast'),
    );
    const rank = ({ project, moduleId }: TestSpecification): number => {
      const place = LONGEST.findIndex((name) => moduleId.endsWith(name));
      return place < 0 ? LONGEST.length + projects.indexOf(project) : place;
    };
    return sorted.toSorted((one, other) => rank(one) - rank(other));
  }
}
