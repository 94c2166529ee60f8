/**
 * Like `Promise.any`, but if all promises reject, it rejects with the error of the first in the list. An `AggregateError`
 * has neither an error code nor a useful message.
 */
export async function firstFulfilled<Value>(promises: readonly Promise<Value>[]): Promise<Value> {
  try {
    return await Promise.any(promises);
  } catch (error) {
    throw (error as AggregateError).errors[0];
  }
}
