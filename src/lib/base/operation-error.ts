/**
 * A failure of an operation outside the store, such as a restore or an import, which its user can correct. The store's
 * own failures are `StoreError`s.
 */
export class OperationError extends Error {
  override readonly name: string = 'OperationError';
  /** Upper-case code such as `NOT_FOUND`. It is stable across releases. */
  readonly code: string;
  /** What the user should do next, as a sentence; may be empty. */
  readonly advice: string;

  constructor(code: string, message: string, advice = '') {
    super(message);
    this.code = code;
    this.advice = advice;
  }
}
