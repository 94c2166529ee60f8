import { expect, test } from 'vitest';
import { sendBytes } from '../../../src/lib/base/send-bytes.ts';

/** Whether `sendBytes` passes this socket a send callback for a message of that length. */
function isReported(bufferedAmount: number, bytes: number): boolean {
  let hasCallback = false;
  const send = (_: Uint8Array, onSent?: () => void): void => void (hasCallback = onSent !== undefined);
  sendBytes({ bufferedAmount, send }, new Uint8Array(bytes), () => undefined);
  return hasCallback;
}

test('the send callback is omitted only for a short message with nothing queued before it', () => {
  expect(isReported(0, 100)).toBe(false);
  expect(isReported(1, 100)).toBe(true);
  expect(isReported(0, 64 * 1024)).toBe(true);
});
