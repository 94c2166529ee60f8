import { StoreError } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { isS3Address } from '../../../lib/text/s3-address.ts';
import type { BackupStorage } from './backup-storage.ts';
import { DiskStorage } from './disk-storage.ts';

/**
 * Returns the storage of a path. The S3 client is loaded only for an S3 address.
 *
 * @throws OperationError BAD_USAGE for another kind of address
 * @throws StoreError CONFIG_INVALID in a clone that only `npm start` has built
 */
export async function openStorage(path: string): Promise<BackupStorage> {
  if (isS3Address(path)) return (await import('./s3-storage.ts').catch(explainMissingSdk)).S3Storage.open();
  if (!/^[a-z][a-z\d]+:\/\//i.test(path)) return new DiskStorage();
  const scheme = path.slice(0, path.indexOf(':'));
  const message = `${scheme}:// is not supported: name a directory, or s3://BUCKET/PREFIX with a custom server in AWS_ENDPOINT_URL`;
  throw new OperationError('BAD_USAGE', message);
}

function explainMissingSdk(cause: NodeJS.ErrnoException): never {
  if (cause.code !== 'ERR_MODULE_NOT_FOUND' || !cause.message.includes('aws-sdk')) throw cause;
  const advice =
    'Run `npm run setup` in the clone, since `npm start` builds only what a local cluster needs.';
  throw new StoreError('CONFIG_INVALID', 'this build lacks the client for S3', { advice, cause });
}
