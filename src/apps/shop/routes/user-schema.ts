import { type Static, type TSchema, Type } from 'typebox';
import type { ShopSession, User } from '../../../core/machine/features/shop/shop-types.ts';
import { ID, META, STRICT, TIME } from '../field-schemas.ts';

const user = Type.Object(
  {
    id: ID,
    name: Type.String(),
    email: Type.String(),
    displayName: Type.Optional(Type.String()),
    role: Type.Enum(['customer', 'staff', 'admin']),
    registeredAt: TIME,
    meta: Type.Optional(META),
  },
  { ...STRICT, title: 'User' },
);

const session = Type.Object(
  {
    id: ID,
    label: Type.Optional(Type.String({ description: 'Where the session is used' })),
    startedAt: TIME,
    expiresAt: Type.String({
      format: 'date-time',
      description: 'Using the session before this time extends it',
    }),
    current: Type.Boolean({ description: 'Whether this request belongs to the session' }),
  },
  { ...STRICT, title: 'Session' },
);

export const USER: TSchema = user;
export const SESSION: TSchema = session;

/** Returns the JSON representation of a user. Only staff see its `meta`. */
export function userBody(
  { userId, name, email, displayName, role, registeredWallMs, meta }: User,
  { isStaff }: { readonly isStaff: boolean },
): object {
  return {
    id: userId,
    name,
    email,
    ...(displayName !== undefined && { displayName }),
    role: role ?? 'customer',
    registeredAt: new Date(registeredWallMs).toISOString(),
    ...(isStaff && meta !== undefined && { meta }),
  } satisfies Static<typeof user>;
}

export function sessionBody(
  { sessionId, label, startedWallMs, expiresWallMs }: ShopSession,
  currentId: number | undefined,
): object {
  return {
    id: sessionId,
    ...(label !== undefined && { label }),
    startedAt: new Date(startedWallMs).toISOString(),
    expiresAt: new Date(expiresWallMs).toISOString(),
    current: sessionId === currentId,
  } satisfies Static<typeof session>;
}
