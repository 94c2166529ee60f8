import * as fc from 'fast-check';

/** Runs a property as `fc.assert` does, but resolves to the details of the run, also if the property fails. */
export async function checkProperty<Values>(
  property: fc.Property<Values>,
  parameters: fc.Parameters<Values>,
): Promise<fc.RunDetails<Values>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<Values>>();
  const plugins = [...(parameters.plugins ?? []), () => ({ onAllRunsComplete: resolve })];
  await fc.assert(property, { ...parameters, plugins, noDefaultPlugins: true });
  return promise;
}

/** Resolves to fast-check's report of a failed run, with the stack of its error, or to `undefined` if the run passed. */
export async function describeFailure<Values>(details: fc.RunDetails<Values>): Promise<string | undefined> {
  const reporter = fc.defaultReporter({ includeErrorInReport: true })<Values>(0, new Map());
  try {
    await reporter.onAllRunsComplete?.(details);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
