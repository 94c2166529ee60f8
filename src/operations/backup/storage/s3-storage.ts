import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  S3ServiceException,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { errorMessage } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import type { BackupStorage, FileStatus, WriteOptions } from './backup-storage.ts';

/** Size of each part of a multipart upload. S3 allows 10,000 parts, so a file may have 156 GiB. */
const PART_BYTES: number = 16 * 1024 * 1024;
/** Attempts for each request. The client backs off between them, and longer if it is throttled. */
const ATTEMPTS = 6;
const TIMEOUTS = { connectionTimeout: 5_000, socketTimeout: 30_000 } as const;

interface ObjectAddress {
  readonly Bucket: string;
  readonly Key: string;
}

/**
 * Backups in Amazon S3 or a compatible service. The AWS SDK finds the credentials, the region and the endpoint.
 * Methods throw OperationError S3_DENIED, S3_UNREACHABLE or CONFIG_INVALID.
 */
export class S3Storage implements BackupStorage {
  readonly #client: S3Client;

  private constructor(client: S3Client) {
    this.#client = client;
  }

  static async open(): Promise<S3Storage> {
    // The SDK is bundled, so its warning about the Node.js versions of its later releases does not concern users.
    process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true';
    const { config } = new S3Client();
    const client = new S3Client({
      region: await configuredRegion(config.region),
      followRegionRedirects: true,
      // A custom server seldom has a host name for each bucket.
      forcePathStyle: (await config.serviceConfiguredEndpoint?.()) !== undefined,
      // Not every service knows the newer checksums, but all verify `Content-MD5`.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      maxAttempts: ATTEMPTS,
      requestHandler: TIMEOUTS,
    });
    return new S3Storage(client);
  }

  async list(directory: string): Promise<readonly string[]> {
    const names: string[] = [];
    const query = listingOf(directory);
    let next: string | undefined;
    do {
      const command = new ListObjectsV2Command({ ...query, ContinuationToken: next });
      const page = await explained(`listing ${directory}`, this.#client.send(command));
      for (const { Key = '' } of page.Contents ?? []) names.push(Key.slice(query.Prefix.length));
      next = page.NextContinuationToken;
    } while (next !== undefined && next !== '');
    return names;
  }

  async isDirectory(path: string): Promise<boolean> {
    const command = new ListObjectsV2Command({ ...listingOf(path), MaxKeys: 1 });
    const { Contents = [], CommonPrefixes = [] } = await explained(
      `listing ${path}`,
      this.#client.send(command),
    );
    return Contents.length + CommonPrefixes.length > 0 || addressOf(path).Key === '';
  }

  async stat(path: string): Promise<FileStatus | undefined> {
    const address = addressOf(path);
    if (address.Key === '') return undefined;
    const found = await explained(
      `reading ${path}`,
      unlessMissing(this.#client.send(new HeadObjectCommand(address))),
    );
    return found && { bytes: found.ContentLength ?? 0, modifiedMs: found.LastModified?.getTime() ?? 0 };
  }

  async *read(path: string, signal?: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      const { Body } = await this.#client.send(new GetObjectCommand(addressOf(path)), abortedBy(signal));
      yield* Body as AsyncIterable<Uint8Array>;
    } catch (error) {
      signal?.throwIfAborted();
      throw s3Error(`reading ${path}`, error);
    }
  }

  readWhole(path: string): Promise<Buffer | undefined> {
    const response = this.#client.send(new GetObjectCommand(addressOf(path)));
    const bytes = response.then(({ Body }) => buffer(Body as AsyncIterable<Uint8Array>));
    return explained(`reading ${path}`, unlessMissing(bytes));
  }

  async write(
    path: string,
    bytes: AsyncIterable<Uint8Array>,
    { signal, verify }: WriteOptions,
  ): Promise<void> {
    const parts = inParts(bytes);
    const { value: first = Buffer.alloc(0) } = await parts.next();
    if (first.length < PART_BYTES) {
      const command = new PutObjectCommand({ ...addressOf(path), ...bodyOf(first) });
      await explained(`writing ${path}`, this.#client.send(command, abortedBy(signal)));
    } else await this.#uploadParts(path, first, parts, signal);
    try {
      await verify?.(this.read(path, signal));
    } catch (error) {
      // A bucket that forbids deletion keeps the file, and a restore skips it.
      await this.remove(path).catch(() => undefined);
      throw error;
    }
  }

  async remove(path: string): Promise<void> {
    await explained(
      `deleting ${path}`,
      unlessMissing(this.#client.send(new DeleteObjectCommand(addressOf(path)))),
    );
  }

  /** A bucket cannot be unmounted, so only the check that it exists sends a request. */
  async check(directory: string, wasUsed?: () => Promise<boolean>): Promise<void> {
    if (wasUsed === undefined) await this.isDirectory(directory);
  }

  async #uploadParts(
    path: string,
    first: Buffer,
    rest: AsyncIterator<Buffer, undefined>,
    signal: AbortSignal,
  ): Promise<void> {
    const [client, doing, options] = [this.#client, `writing ${path}`, abortedBy(signal)];
    const address = addressOf(path);
    const { UploadId } = await explained(
      doing,
      client.send(new CreateMultipartUploadCommand(address), options),
    );
    const upload = { ...address, UploadId };
    try {
      const Parts = [];
      for (let part: Buffer | undefined = first; part !== undefined; part = (await rest.next()).value) {
        const PartNumber: number = Parts.length + 1;
        const command = new UploadPartCommand({ ...upload, PartNumber, ...bodyOf(part) });
        Parts.push({ PartNumber, ETag: (await explained(doing, client.send(command, options))).ETag });
      }
      const command = new CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts } });
      await explained(doing, client.send(command, options));
    } catch (error) {
      await client.send(new AbortMultipartUploadCommand(upload)).catch(() => undefined);
      throw error;
    }
  }
}

/** Unlike the AWS CLI, the SDK ignores `AWS_DEFAULT_REGION`, and has no default. A wrong region is redirected. */
function configuredRegion(configured: () => Promise<string>): Promise<string> {
  return configured().catch(() => process.env['AWS_DEFAULT_REGION'] ?? 'us-east-1');
}

function addressOf(path: string): ObjectAddress {
  const [Bucket = '', ...segments] = path.slice('s3://'.length).replace(/\/+$/, '').split('/');
  if (Bucket === '')
    throw new OperationError('BAD_USAGE', `${path} names no bucket: write s3://BUCKET/PREFIX`);
  return { Bucket, Key: segments.join('/') };
}

function listingOf(directory: string): {
  readonly Bucket: string;
  readonly Prefix: string;
  readonly Delimiter: string;
} {
  const { Bucket, Key } = addressOf(directory);
  return { Bucket, Prefix: Key === '' ? '' : `${Key}/`, Delimiter: '/' };
}

function bodyOf(Body: Buffer): { readonly Body: Buffer; readonly ContentMD5: string } {
  return { Body, ContentMD5: createHash('md5').update(Body).digest('base64') };
}

function abortedBy(signal: AbortSignal | undefined): { readonly abortSignal?: AbortSignal } {
  return signal === undefined ? {} : { abortSignal: signal };
}

/** Yields parts of exactly `PART_BYTES`, as some services require, and then the rest. */
async function* inParts(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, undefined, undefined> {
  let [pieces, length]: [Uint8Array[], number] = [[], 0];
  for await (const piece of bytes) {
    pieces.push(piece);
    for (length += piece.length; length >= PART_BYTES; length -= PART_BYTES) {
      const all = Buffer.concat(pieces);
      yield all.subarray(0, PART_BYTES);
      pieces = [all.subarray(PART_BYTES)];
    }
  }
  if (length > 0) yield Buffer.concat(pieces);
}

function unlessMissing<Result>(request: Promise<Result>): Promise<Result | undefined> {
  return request.catch((error: unknown) => {
    if (error instanceof S3ServiceException && ['NoSuchKey', 'NotFound'].includes(error.name))
      return undefined;
    throw error;
  });
}

function explained<Result>(doing: string, request: Promise<Result>): Promise<Result> {
  return request.catch((error: unknown) => {
    throw s3Error(doing, error);
  });
}

function s3Error(doing: string, error: unknown): OperationError {
  if (error instanceof OperationError) return error;
  const name = error instanceof Error ? error.name : '';
  const failure = (code: string, advice: string): OperationError =>
    new OperationError(code, `${doing} failed: ${errorMessage(error) || name}`, advice);
  if (name === 'CredentialsProviderError')
    return failure(
      'CONFIG_INVALID',
      'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give this host a role.',
    );
  if (error instanceof TypeError && 'code' in error && error.code === 'ERR_INVALID_URL')
    return failure('CONFIG_INVALID', 'AWS_ENDPOINT_URL must start with https:// or http://.');
  if (name === 'NoSuchBucket')
    return failure('CONFIG_INVALID', 'Check the name of the bucket, or create it.');
  const status = error instanceof S3ServiceException ? (error.$metadata.httpStatusCode ?? 500) : 500;
  if (status === 401 || status === 403)
    return failure(
      'S3_DENIED',
      "Check the credentials and the bucket's policy. If it forbids deletion, expire old files with a lifecycle rule.",
    );
  if (status < 500 && status !== 429 && status !== 408)
    return failure('CONFIG_INVALID', 'Check the address, AWS_REGION and AWS_ENDPOINT_URL.');
  return failure('S3_UNREACHABLE', 'Check the service and AWS_ENDPOINT_URL, and try again.');
}
