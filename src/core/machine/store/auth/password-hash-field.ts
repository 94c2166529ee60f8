import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import { field, type Field } from '../../framework/field.ts';
import { malformed } from '../../framework/parse.ts';
import * as limits from './auth-limits.ts';

const hashFields = field.object({
  algorithm: field.oneOf('scrypt'),
  cost: field.integer({ min: limits.SCRYPT_COST_MIN, max: limits.SCRYPT_MEMORY_BLOCKS_MAX }),
  blockSize: field.integer({ min: 1, max: limits.SCRYPT_BLOCK_SIZE_MAX }),
  parallelization: field.integer({ min: 1, max: limits.SCRYPT_PARALLELIZATION_MAX }),
  salt: field.bytes({ min: limits.SALT_BYTES_MIN, max: limits.PASSWORD_BYTES_MAX }),
  hash: field.bytes({ min: limits.HASH_BYTES_MIN, max: limits.PASSWORD_BYTES_MAX }),
});

/** The scrypt hash of a password, with parameters that bound the cost of checking it. */
export const passwordHash: Field<PasswordHash> = {
  read: (fields, name) => {
    const hash = hashFields.read(fields, name);
    const { cost, blockSize } = hash;
    if (!Number.isInteger(Math.log2(cost))) malformed(`${name}.cost must be a power of two`);
    if (cost * blockSize > limits.SCRYPT_MEMORY_BLOCKS_MAX)
      malformed(`${name}.cost times blockSize must not be above ${limits.SCRYPT_MEMORY_BLOCKS_MAX}`);
    return hash;
  },
};
