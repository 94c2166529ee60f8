import { servedCallers } from '../../client/calls/served-caller.ts';
import type { CallerOrigin } from '../../lib/process/is-trusted-caller.ts';

/** Maximum length of the program and of the address in a caller's name. */
const PART_LENGTH_MAX = 40;

/** Runs the handler of a request, whose calls to the store then appear under its sender in `top --clients`. */
export function serveCaller<Result>({ socket, headers }: CallerOrigin, handle: () => Result): Result {
  const forwarded = headers['x-forwarded-for'];
  const address =
    typeof forwarded === 'string'
      ? forwarded.slice(forwarded.lastIndexOf(',') + 1).trim()
      : socket.remoteAddress;
  const [program = ''] = headers['user-agent']?.split(/[\s/]/, 1) ?? [];
  const name = `${program.slice(0, PART_LENGTH_MAX) || 'a caller'} at ${address?.slice(0, PART_LENGTH_MAX) ?? 'an unknown address'}`;
  return servedCallers.run(name, handle);
}
