import { hash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import type { CompletedPart, GetObjectCommandInput, ListObjectsV2Output } from '@aws-sdk/client-s3';
import { OperationError } from '../../../lib/base/operation-error.ts';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  UploadPartCommand,
} from './aws-sdk.ts';
import { type BackupStorage, type FileStatus, isDamage, type WriteOptions } from './backup-storage.ts';
import { type S3Call, S3Connection, type S3Request } from './s3-connection.ts';
import { incompleteListing, type S3Action } from './s3-errors.ts';

/** Size of each part of a multipart upload. S3 allows 10,000 parts, so a file may have 156 GiB. */
const PART_BYTES: number = 16 * 1024 * 1024;
/** Time in ms for aborting a failed multipart upload. */
const CLEANUP_TIMEOUT_MS = 3_000;
const ARCHIVE_CLASSES: readonly (string | undefined)[] = ['GLACIER', 'DEEP_ARCHIVE'];

interface ObjectAddress {
  readonly Bucket: string;
  readonly Key: string;
}

/**
 * Backups in Amazon S3 or a compatible service. The AWS SDK finds the credentials, the region and the endpoint.
 * Methods throw what `s3Error` returns.
 */
export class S3Storage implements BackupStorage {
  readonly #connection: S3Connection;
  readonly #signal: AbortSignal | undefined;

  private constructor(connection: S3Connection, signal?: AbortSignal) {
    this.#connection = connection;
    this.#signal = signal;
  }

  static async open(): Promise<S3Storage> {
    return new S3Storage(await S3Connection.open());
  }

  withSignal(signal: AbortSignal): S3Storage {
    return new S3Storage(this.#connection, signal);
  }

  async list(directory: string, options?: { readonly skipsArchived: boolean }): Promise<readonly string[]> {
    const names: string[] = [];
    const { Prefix } = listingOf(directory);
    for await (const { Contents = [] } of this.#pages(directory))
      for (const { Key = '', StorageClass } of Contents)
        if (options?.skipsArchived !== true || !ARCHIVE_CLASSES.includes(StorageClass))
          names.push(Key.slice(Prefix.length));
    return names;
  }

  async isDirectory(path: string): Promise<boolean> {
    for await (const { Contents = [], CommonPrefixes = [] } of this.#pages(path, { MaxKeys: 1 }))
      if (Contents.length + CommonPrefixes.length > 0) return true;
    return addressOf(path).Key === '';
  }

  async stat(path: string): Promise<FileStatus | undefined> {
    const address = addressOf(path);
    if (address.Key === '') return undefined;
    const found = await unlessMissing(
      this.#send('reading', path, (s3, call) => s3.send(new HeadObjectCommand(address), call)),
    );
    if (found === undefined) return undefined;
    const { ContentLength: bytes = 0, LastModified, StorageClass, ArchiveStatus, Restore = '' } = found;
    const isCold = ARCHIVE_CLASSES.includes(StorageClass) || ArchiveStatus !== undefined;
    const isArchived = isCold && !Restore.includes('ongoing-request="false"');
    return { bytes, modifiedMs: LastModified?.getTime() ?? 0, isArchived };
  }

  /** An interrupted download resumes where it stopped. Each chunk that arrives renews its retry budget. */
  async *read(
    path: string,
    signal: AbortSignal | undefined = this.#signal,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const connection = this.#connection;
    const address = addressOf(path);
    const download: S3Call = { action: 'reading', path, signal };
    let retries = connection.retries(download);
    let offset = 0;
    let size = Infinity;
    let IfMatch: string | undefined;
    while (offset < size) {
      const input: GetObjectCommandInput = {
        ...address,
        ...(offset > 0 && { Range: `bytes=${offset}-`, IfMatch }),
      };
      const response = await connection.send(
        download,
        (s3, call) => s3.send(new GetObjectCommand(input), call),
        retries,
      );
      if (offset === 0) {
        size = response.ContentLength ?? Infinity;
        IfMatch = response.ETag;
      }
      // A service may ignore the range, and send the whole object.
      let position = response.ContentRange === undefined ? 0 : offset;
      try {
        for await (const chunk of response.Body as AsyncIterable<Uint8Array>) {
          position += chunk.length;
          if (position <= offset) continue;
          yield chunk.subarray(offset - position);
          offset = position;
          retries = connection.retries(download);
        }
        return;
      } catch (error) {
        await retries(error);
      }
    }
  }

  readWhole(path: string): Promise<Buffer | undefined> {
    return unlessMissing(buffer(this.read(path)));
  }

  async write(
    path: string,
    bytes: AsyncIterable<Uint8Array>,
    { signal, verify }: WriteOptions,
  ): Promise<void> {
    const storage = this.withSignal(signal);
    const parts = inParts(bytes);
    const { value: first = Buffer.alloc(0) } = await parts.next();
    if (first.length < PART_BYTES) {
      const input = { ...addressOf(path), ...this.#connection.settings.encryption, ...bodyOf(first) };
      await storage.#send('writing', path, (s3, call) => s3.send(new PutObjectCommand(input), call));
    } else await storage.#uploadParts(path, first, parts);
    try {
      await verify?.(storage.read(path));
    } catch (error) {
      // Delete only a damaged file, since a file that could not be read back may be intact. If the bucket forbids
      // deletion, the damaged file stays, and a restore skips it.
      if (isDamage(error)) await storage.remove(path).catch(() => undefined);
      throw error;
    }
  }

  async remove(path: string): Promise<void> {
    const address = addressOf(path);
    await unlessMissing(
      this.#send('deleting', path, (s3, call) => s3.send(new DeleteObjectCommand(address), call)),
    );
  }

  /** Checks that the bucket exists. With `wasUsed`, the caller asks for a mount check, which a bucket does not need. */
  async check(directory: string, wasUsed?: () => Promise<boolean>): Promise<void> {
    if (wasUsed === undefined) await this.isDirectory(directory);
  }

  /**
   * Yields the pages of a listing. Any page may be empty, so only `IsTruncated` shows whether another follows.
   *
   * @throws S3Error CONFIG_INVALID if the service does not lead to the last page
   */
  async *#pages(
    directory: string,
    limit?: { readonly MaxKeys: number },
  ): AsyncGenerator<ListObjectsV2Output, void, undefined> {
    const usedTokens = new Set<string>();
    for (let token: string | undefined; ;) {
      const input = { ...listingOf(directory), ...limit, ContinuationToken: token };
      const page = await this.#send('listing', directory, (s3, call) =>
        s3.send(new ListObjectsV2Command(input), call),
      );
      if (page.IsTruncated === undefined)
        throw incompleteListing(directory, 'the response lacks IsTruncated');
      yield page;
      if (!page.IsTruncated) return;
      token = page.NextContinuationToken ?? '';
      if (token === '' || usedTokens.has(token))
        throw incompleteListing(directory, 'the response is truncated, but has no new continuation token');
      usedTokens.add(token);
    }
  }

  async #uploadParts(path: string, first: Buffer, rest: AsyncIterator<Buffer, undefined>): Promise<void> {
    const address = addressOf(path);
    const { UploadId } = await this.#send('writing', path, (s3, call) =>
      s3.send(
        new CreateMultipartUploadCommand({ ...address, ...this.#connection.settings.encryption }),
        call,
      ),
    );
    const upload = { ...address, UploadId };
    try {
      const Parts: CompletedPart[] = [];
      let bytes = 0;
      for (let part: Buffer | undefined = first; part !== undefined; part = (await rest.next()).value) {
        const input = { ...upload, PartNumber: Parts.length + 1, ...bodyOf(part) };
        const { ETag } = await this.#send('writing', path, (s3, call) =>
          s3.send(new UploadPartCommand(input), call),
        );
        Parts.push({ PartNumber: input.PartNumber, ETag });
        bytes += part.length;
      }
      await this.#send('writing', path, (s3, call) =>
        s3
          .send(new CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts } }), call)
          .catch(async (error: unknown) => {
            // An earlier attempt whose response was lost may have completed the upload. The retry then fails with
            // NoSuchUpload, although the object exists with the right size.
            if ((error as Error).name !== 'NoSuchUpload' || (await this.stat(path))?.bytes !== bytes)
              throw error;
          }),
      );
    } catch (error) {
      await this.withSignal(AbortSignal.timeout(CLEANUP_TIMEOUT_MS))
        .#send('writing', path, (s3, call) => s3.send(new AbortMultipartUploadCommand(upload), call))
        .catch(() => undefined);
      throw error;
    }
  }

  #send<Result>(action: S3Action, path: string, request: S3Request<Result>): Promise<Result> {
    return this.#connection.send({ action, path, signal: this.#signal }, request);
  }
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
  return { Body, ContentMD5: hash('md5', Body, 'base64') };
}

/** Yields parts of exactly `PART_BYTES`, as some services require, and then the rest. */
async function* inParts(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, undefined, undefined> {
  let chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of bytes) {
    chunks.push(chunk);
    for (length += chunk.length; length >= PART_BYTES; length -= PART_BYTES) {
      const all = Buffer.concat(chunks);
      yield all.subarray(0, PART_BYTES);
      chunks = [all.subarray(PART_BYTES)];
    }
  }
  if (length > 0) yield Buffer.concat(chunks);
}

function unlessMissing<Result>(request: Promise<Result>): Promise<Result | undefined> {
  return request.catch((error: unknown) => {
    if (error instanceof OperationError && error.code === 'NOT_FOUND') return undefined;
    throw error;
  });
}
