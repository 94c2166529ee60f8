/**
 * A query result computed in steps: a generator that yields between steps and returns the result. After each `yield`,
 * the node may do other work. The query sees a consistent snapshot until it completes.
 */
export type Steps<Answer> = Generator<unknown, Answer, never>;

/** The type of the final result, for a query that returns either a result or its steps. */
export type CompleteAnswer<Given> = Given extends Steps<infer Answer> ? Answer : Given;

/** Returns whether a query returned a generator. Checking for `next` is enough, since results contain no functions. */
export function isSteps(result: unknown): result is Steps<unknown> {
  return typeof (result as Partial<Steps<unknown>> | null | undefined)?.next === 'function';
}

/** Runs all steps synchronously. */
export function complete<Given>(result: Given): CompleteAnswer<Given> {
  if (!isSteps(result)) return result as CompleteAnswer<Given>;
  let step = result.next();
  while (step.done !== true) step = result.next();
  return step.value as CompleteAnswer<Given>;
}

/** Runs the first step now. Returns the result if that was all, so that a short query needs no snapshot. */
export function completeIfShort<Answer>(steps: Steps<Answer>): Answer | Steps<Answer> {
  const first = steps.next();
  return first.done === true ? first.value : steps;
}

/** Number of cheap items that a loop handles in one step. */
const STEP_ITEMS = 1_024;

/** Like `Array.every`, in steps. */
export function* everyInSteps<Item>(items: Iterable<Item>, test: (item: Item) => boolean): Steps<boolean> {
  let count = 0;
  for (const item of items) {
    if (!test(item)) return false;
    if (++count % STEP_ITEMS === 0) yield;
  }
  return true;
}

/** Like `Array.from`, in steps. */
export function* collectInSteps<Item>(items: Iterable<Item>): Steps<readonly Item[]> {
  const all: Item[] = [];
  for (const item of items) if (all.push(item) % STEP_ITEMS === 0) yield;
  return all;
}
