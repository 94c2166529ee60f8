import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { LONGEST } from './test-files.ts';

/** Starts each project's longest files first, so that no CPU sits idle waiting for one of them at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    // The default order depends on the durations of the previous run.
    const sorted = files.toSorted((one, other) => (one.moduleId < other.moduleId ? -1 : 1));
    // The fast tests come last: they use the CPU while the last of the others wait.
    const projects = [...new Set(sorted.map(({ project }) => project))].toSorted(
      (one, other) => Number(one.name === 'fast') - Number(other.name === 'fast'),
    );
    const rank = ({ project, moduleId }: TestSpecification): number => {
      const place = LONGEST.findIndex((name) => moduleId.endsWith(name));
      return projects.indexOf(project) * (LONGEST.length + 1) + (place < 0 ? LONGEST.length : place);
    };
    return sorted.toSorted((one, other) => rank(one) - rank(other));
  }
}
