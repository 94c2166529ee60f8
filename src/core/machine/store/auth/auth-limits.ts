/** Maximum number of users. */
export const USERS_MAX = 100_000;
/** Maximum number of roles. */
export const ROLES_MAX = 10_000;
/** Maximum number of tokens. */
export const TOKENS_MAX = 100_000;
/** Maximum number of roles per user, and of roles included in one role. */
export const ROLES_EACH_MAX = 100;
/** Maximum number of permissions per role. */
export const PERMISSIONS_EACH_MAX = 1_000;
/** Longest user name. */
export const USER_NAME_LENGTH_MAX = 128;
/** Longest label of a token. */
export const TOKEN_LABEL_LENGTH_MAX = 200;
/** Minimum TTL of a token. */
export const TOKEN_TTL_MIN_MS = 1_000;
/** Maximum TTL of a token. */
export const TOKEN_TTL_MAX_MS = 315_360_000_000;
/** Length of a SHA-256 hash. */
export const TOKEN_HASH_BYTES = 32;
/** Size in bytes of the secret with which nodes sign logins. */
export const SECRET_BYTES = 32;
/** Maximum number of replaced secrets with which a member that was down can still look up the others. */
export const EARLIER_SECRETS_MAX = 32;
/** Maximum number of items in one page. */
export const PAGE_MAX = 1_000;

export const PASSWORD_BYTES_MAX = 64;
export const SALT_BYTES_MIN = 16;
export const HASH_BYTES_MIN = 32;
export const SCRYPT_COST_MIN = 1024;
/** Maximum of the scrypt parameters N × r (`cost` × `blockSize`). At this value, a password check needs 128 MiB. */
export const SCRYPT_MEMORY_BLOCKS_MAX: number = 2 ** 20;
export const SCRYPT_BLOCK_SIZE_MAX = 32;
export const SCRYPT_PARALLELIZATION_MAX = 16;
