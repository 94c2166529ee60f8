import type { PasswordHash } from '../../../lib/base/password-hash.ts';
import { field, type Field } from '../field.ts';
import { malformed } from '../parse.ts';

const PASSWORD_BYTES_MAX = 64;
const SALT_BYTES_MIN = 16;
const HASH_BYTES_MIN = 32;
const SCRYPT_COST_MIN = 1024;
/** Maximum of the scrypt parameters N × r (`cost` × `blockSize`). At this value, a password check needs 128 MiB. */
const SCRYPT_MEMORY_BLOCKS_MAX = 2 ** 20;
const SCRYPT_BLOCK_SIZE_MAX = 32;
const SCRYPT_PARALLELIZATION_MAX = 16;

const hashFields = field.object({
  algorithm: field.oneOf('scrypt'),
  cost: field.integer({ min: SCRYPT_COST_MIN, max: SCRYPT_MEMORY_BLOCKS_MAX }),
  blockSize: field.integer({ min: 1, max: SCRYPT_BLOCK_SIZE_MAX }),
  parallelization: field.integer({ min: 1, max: SCRYPT_PARALLELIZATION_MAX }),
  salt: field.bytes({ min: SALT_BYTES_MIN, max: PASSWORD_BYTES_MAX }),
  hash: field.bytes({ min: HASH_BYTES_MIN, max: PASSWORD_BYTES_MAX }),
});

/** The scrypt hash of a password, with parameters that bound the cost of checking it. */
export const passwordHash: Field<PasswordHash> = {
  read: (fields, name) => {
    const hash = hashFields.read(fields, name);
    const { cost, blockSize } = hash;
    if (!Number.isInteger(Math.log2(cost))) malformed(`${name}.cost must be a power of two`);
    if (cost * blockSize > SCRYPT_MEMORY_BLOCKS_MAX)
      malformed(`${name}.cost times blockSize must not be above ${SCRYPT_MEMORY_BLOCKS_MAX}`);
    return hash;
  },
};
