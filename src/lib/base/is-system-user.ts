/** Whether a name is that of a node or of the operator token, which have every permission. No other name starts with `*`. */
export function isSystemUser(user: string): boolean {
  return user.startsWith('*');
}
