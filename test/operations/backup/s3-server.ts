import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { onTestFinished, vi } from 'vitest';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

export interface StoredObject {
  body: Buffer;
  readonly modified: Date;
  isListed: boolean;
  isArchived: boolean;
}

export interface S3Call {
  readonly method: string;
  readonly key: string;
  readonly request: IncomingMessage;
}

/** `cut` closes the connection in the middle of a download, and `lost` after the request has taken effect. */
export type S3Fault = 'reset' | 'hang' | 'cut' | 'lost' | readonly [status: number, code: string] | undefined;

export const DENIED: S3Fault = [403, 'AccessDenied'];
const SKEWED: S3Fault = [403, 'RequestTimeTooSkewed'];
const SKEW_MS_MAX = 900_000;

/** One bucket in memory, with the faults and storage classes that no local S3 server has. It checks no signatures. */
export class S3Server {
  readonly objects: Map<string, StoredObject> = new Map();
  readonly calls: S3Call[] = [];
  /** Variables that keep the AWS SDK away from every other host and from the user's files. */
  readonly env: Record<string, string>;
  readonly port: number;
  faultOf: (call: S3Call) => S3Fault = () => undefined;
  /** While this is set, new objects are missing from listings. */
  lags = false;
  /** Numbers of names on the first pages of each listing. The page after these has the rest. */
  pageSizes: readonly number[] = [];
  /** Changes the body of each page of a listing. */
  rewritePage: (xml: string) => string = (xml) => xml;
  /** Time in ms by which the server's clock is ahead. It refuses requests that were signed over 15 minutes apart. */
  aheadMs = 0;
  readonly #parts = new Map<string, Buffer[]>();

  private constructor(port: number, scheme: string) {
    const home = temporaryDirectory();
    this.port = port;
    this.env = {
      AWS_ACCESS_KEY_ID: 'key',
      AWS_SECRET_ACCESS_KEY: 'secret',
      AWS_ENDPOINT_URL: `${scheme}://127.0.0.1:${port}`,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: join(home, 'config'),
      AWS_SHARED_CREDENTIALS_FILE: join(home, 'credentials'),
      KVORUM_S3_RETRY_TIME: '2s',
    };
  }

  /** Starts the server, and sets its variables in this process. Both are undone at the end of the test. */
  static async start(tls?: { readonly cert: string; readonly key: string }): Promise<S3Server> {
    const s3 = new S3Server((await freePorts(1))[0]!, tls === undefined ? 'http' : 'https');
    const server: Server = tls === undefined ? createServer() : createSecureServer(tls);
    server.on(
      'request',
      (request, response) => void s3.#handle(request, response).catch(() => response.destroy()),
    );
    await once(server.listen(s3.port, '127.0.0.1'), 'listening');
    for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    for (const [name, value] of Object.entries(s3.env)) vi.stubEnv(name, value);
    onTestFinished(() => {
      server.close().closeAllConnections();
      vi.unstubAllEnvs();
    });
    return s3;
  }

  keys(pattern: RegExp): readonly string[] {
    return [...this.objects.keys()].filter((key) => pattern.test(key)).toSorted();
  }

  /** Ends the lag of listings. */
  catchUp(): void {
    this.lags = false;
    for (const object of this.objects.values()) object.isListed = true;
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://s3');
    const key = decodeURIComponent(pathname.replace(/^\/(bucket\/?)?/, ''));
    const call = { method: key === '' ? 'LIST' : (request.method ?? ''), key, request };
    const body = await buffer(request);
    this.calls.push(call);
    const nowMs = Date.now() + this.aheadMs;
    response.setHeader('date', new Date(nowMs).toUTCString());
    const fault = Math.abs(signedMs(request) - nowMs) > SKEW_MS_MAX ? SKEWED : this.faultOf(call);
    if (fault === 'hang') return;
    if (fault === 'reset') return void response.destroy();
    const [status, sent, headers = {}] =
      typeof fault === 'object' ? failure(...fault) : this.#respond(call, query, body);
    if (fault === 'lost') return void response.destroy();
    response.writeHead(status, { 'content-length': Buffer.byteLength(sent), ...headers });
    if (fault === 'cut' && call.method === 'GET')
      response.write(sent.slice(0, sent.length >> 1), () => response.destroy());
    else response.end(sent);
  }

  #respond({ method, key, request }: S3Call, query: URLSearchParams, body: Buffer): Response {
    const store = (bytes: Buffer): Response => {
      this.objects.set(key, {
        body: bytes,
        modified: new Date(),
        isListed: !this.lags || this.objects.get(key)?.isListed === true,
        isArchived: false,
      });
      return [200, method === 'PUT' ? '' : '<CompleteMultipartUploadResult></CompleteMultipartUploadResult>'];
    };
    if (method === 'LIST') return [200, this.rewritePage(this.#list(query))];
    if (query.has('uploads')) {
      this.#parts.set(key, []);
      return [200, '<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>'];
    }
    if (query.has('uploadId')) {
      const parts = this.#parts.get(key);
      if (parts === undefined) return failure(404, 'NoSuchUpload');
      if (method === 'PUT') parts[Number(query.get('partNumber')) - 1] = body;
      else this.#parts.delete(key);
      return method === 'POST' ? store(Buffer.concat(parts)) : [200, '', { etag: '"part"' }];
    }
    if (method === 'PUT') return store(body);
    if (method === 'DELETE') {
      this.objects.delete(key);
      return [204, ''];
    }
    const object = this.objects.get(key);
    if (object === undefined) return failure(404, 'NoSuchKey');
    if (object.isArchived && method === 'GET') return failure(403, 'InvalidObjectState');
    const etag = `"${createHash('md5').update(object.body).digest('hex')}"`;
    if ((request.headers['if-match'] ?? etag) !== etag) return failure(412, 'PreconditionFailed');
    const [from, size] = [Number(/\d+/.exec(request.headers.range ?? '0')?.[0]), object.body.length];
    const headers = {
      etag,
      'last-modified': object.modified.toUTCString(),
      ...(object.isArchived && { 'x-amz-storage-class': 'GLACIER' }),
      ...(from > 0 && { 'content-range': `bytes ${from}-${size - 1}/${size}` }),
    };
    return [from > 0 ? 206 : 200, object.body.subarray(from), headers];
  }

  #list(query: URLSearchParams): string {
    const prefix = query.get('prefix') ?? '';
    const rows = [...this.objects]
      .filter(([key, { isListed }]) => isListed && key.startsWith(prefix))
      .map(([key, { isArchived }]) =>
        key.includes('/', prefix.length)
          ? `<CommonPrefixes><Prefix>${key.slice(0, key.indexOf('/', prefix.length) + 1)}</Prefix></CommonPrefixes>`
          : `<Contents><Key>${key}</Key><StorageClass>${isArchived ? 'GLACIER' : 'STANDARD'}</StorageClass></Contents>`,
      );
    const all = [...new Set(rows)].toSorted();
    const [page = 0, first = 0] = query.get('continuation-token')?.split('-').map(Number) ?? [];
    const end = first + Math.min(this.pageSizes[page] ?? Infinity, Number(query.get('max-keys') ?? Infinity));
    const isTruncated = page < this.pageSizes.length || end < all.length;
    const token = isTruncated ? `<NextContinuationToken>${page + 1}-${end}</NextContinuationToken>` : '';
    return `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated>${token}${all.slice(first, end).join('')}</ListBucketResult>`;
  }
}

type Response = readonly [status: number, body: string | Buffer, headers?: Readonly<Record<string, string>>];

function failure(status: number, code: string): Response {
  return [status, `<Error><Code>${code}</Code><Message>${code}</Message></Error>`];
}

function signedMs({ headers }: IncomingMessage): number {
  return Date.parse(String(headers['x-amz-date']).replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'));
}
