import type { AuthRefusal, AuthResult } from '../../src/core/machine/store/auth/auth-types.ts';
import { EXIT, type ExitStatus } from '../output/exit-status.ts';
import { CommandFailure } from '../output/failure.ts';

type Refused = Extract<AuthResult, { readonly kind: 'refused' }>;

const EXIT_STATUS: Readonly<Record<AuthRefusal, ExitStatus>> = {
  'unknown-user': EXIT.notFoundOrFalse,
  'user-exists': EXIT.conflict,
  'unknown-role': EXIT.notFoundOrFalse,
  'role-exists': EXIT.conflict,
  'role-fixed': EXIT.conflict,
  'role-used': EXIT.conflict,
  'role-cycle': EXIT.conflict,
  'unknown-permission': EXIT.notFoundOrFalse,
  'unknown-token': EXIT.notFoundOrFalse,
  'token-exists': EXIT.conflict,
  'token-used': EXIT.conflict,
  'no-secret': EXIT.conflict,
  'nobody-left': EXIT.conflict,
  'too-many': EXIT.conflict,
};

const ADVICE: Partial<Readonly<Record<AuthRefusal, string>>> = {
  'unknown-user': '`npx kvorum user list` shows the users.',
  'unknown-role': '`npx kvorum role list` shows the roles.',
  'unknown-permission': '`npx kvorum role show NAME` lists the entries that you can revoke.',
  'unknown-token': '`npx kvorum token list` shows the tokens.',
  'role-exists':
    '`npx kvorum role grant` adds permissions. --replace revokes every permission that you do not repeat.',
  'nobody-left': 'Add an administrator: `npx kvorum user add NAME --role admin`.',
};

/** Returns the reply. If the cluster rejected the change, throws a CommandFailure with the reason instead. */
export function accepted<T extends { readonly kind: string }>(
  reply: T | Refused,
  advice: typeof ADVICE = {},
): Exclude<T, Refused> {
  if (!isRefused(reply)) return reply as Exclude<T, Refused>;
  const { reason, message } = reply;
  const code = reason.toUpperCase().replaceAll('-', '_');
  throw new CommandFailure(code, EXIT_STATUS[reason], message, advice[reason] ?? ADVICE[reason]);
}

function isRefused(reply: { readonly kind: string }): reply is Refused {
  return reply.kind === 'refused';
}
