/** Default minimum length of a new password. */
export const PASSWORD_LENGTH_MIN = 12;

/** Rules for new passwords. */
export interface PasswordPolicy {
  readonly minPasswordLength?: number;
}
