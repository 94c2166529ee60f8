import { randomBytes, timingSafeEqual } from 'node:crypto';
import { StoreError } from '../base/errors.ts';
import type { PasswordHash } from '../base/password-hash.ts';
import { checkArguments } from '../base/read-options.ts';
import { requireArgument } from '../base/require-argument.ts';
import { HashThreads } from './hash-threads.ts';

/** The scrypt cost N: 2^15 blocks of 128 × r bytes, so one hash takes 32 MiB and about 0.1 s (RFC 7914). */
const COST = 2 ** 15;
const BLOCK_SIZE = 8;
const PARALLELIZATION = 1;
const SALT_BYTES = 16;
const HASH_BYTES = 32;
/** Maximum scrypt `cost` × `blockSize` (N × r) of a stored hash. The cluster rejects anything larger. */
const MEMORY_BLOCKS_MAX = 2 ** 20;
const PASSWORD_LENGTH_MAX = 1_024;

/** All clients in the process share these threads, since they share its CPUs. */
const threads = new HashThreads();

/**
 * Computes a salted, memory-hard password hash (scrypt). Hashing runs in the client, so that no password reaches the
 * cluster's log.
 *
 * @throws StoreError BAD_REQUEST for an empty password or one of more than 1,024 characters; TOO_BUSY if thousands of
 *   passwords are waiting to be hashed
 */
export async function hashPassword(password: string): Promise<PasswordHash> {
  checkArguments(arguments, { call: 'hashPassword()', count: 1 });
  requireArgument(password, 'a string', 'a password', PASSWORD_EXAMPLE);
  if (password.length === 0 || password.length > PASSWORD_LENGTH_MAX) {
    throw new StoreError('BAD_REQUEST', `a password must have 1 to ${PASSWORD_LENGTH_MAX} characters`);
  }
  const cost = { cost: COST, blockSize: BLOCK_SIZE, parallelization: PARALLELIZATION };
  const salt = randomBytes(SALT_BYTES);
  return { algorithm: 'scrypt', ...cost, salt, hash: await derive(password, salt, HASH_BYTES, cost) };
}

/**
 * Hashes a password with the salt and cost of another hash, so that the cluster can compare the two.
 *
 * @throws StoreError TOO_BUSY if thousands of passwords are waiting to be hashed
 */
export async function rehashPassword(
  password: string,
  { bytes, ...parameters }: Omit<PasswordHash, 'hash'> & { readonly bytes: number },
): Promise<PasswordHash> {
  return { ...parameters, hash: await derive(password, parameters.salt, bytes, parameters) };
}

/**
 * Whether the password matches the hash. The check takes equally long without a hash, so that its timing does not
 * reveal whether the user exists.
 *
 * @throws StoreError TOO_BUSY if thousands of passwords are waiting to be hashed
 */
export async function verifyPassword(password: string, stored: PasswordHash | undefined): Promise<boolean> {
  checkArguments(arguments, { call: 'verifyPassword()', count: 2 });
  requireArgument(password, 'a string', 'a password', PASSWORD_EXAMPLE);
  const wanted = stored ?? DUMMY_HASH;
  if (password.length > PASSWORD_LENGTH_MAX || wanted.cost * wanted.blockSize > MEMORY_BLOCKS_MAX)
    return false;
  const actual = await derive(password, wanted.salt, wanted.hash.length, wanted);
  return timingSafeEqual(actual, wanted.hash) && stored !== undefined;
}

const PASSWORD_EXAMPLE = "{ password: 'correct horse' }";

const DUMMY_HASH: PasswordHash = {
  algorithm: 'scrypt',
  cost: COST,
  blockSize: BLOCK_SIZE,
  parallelization: PARALLELIZATION,
  salt: new Uint8Array(SALT_BYTES),
  hash: new Uint8Array(HASH_BYTES),
};

function derive(
  password: string,
  salt: Uint8Array,
  bytes: number,
  { cost, blockSize, parallelization }: Pick<PasswordHash, 'cost' | 'blockSize' | 'parallelization'>,
): Promise<Uint8Array> {
  const maxmem = 256 * blockSize * (cost + parallelization);
  const options = { N: cost, r: blockSize, p: parallelization, maxmem };
  return threads.hash({ password: password.normalize('NFKC'), salt, bytes, options });
}
