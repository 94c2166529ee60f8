import { Agent } from 'node:https';
import type { S3ClientConfig } from '@aws-sdk/client-s3';
import { Backoff, sleep } from '../../../lib/process/retry.ts';
import { S3Client } from './aws-sdk.ts';
import {
  isTransient,
  mayNeedCorrectedClock,
  mayNeedCredentials,
  type S3Action,
  s3Error,
} from './s3-errors.ts';
import { readS3Settings, type S3Settings } from './s3-settings.ts';

/** What a request does, for its error message, and the signal that aborts it and its retries. */
export interface S3Call {
  readonly action: S3Action;
  readonly path: string;
  readonly signal: AbortSignal | undefined;
}

export type S3Request<Result> = (
  client: S3Client,
  options: { readonly abortSignal?: AbortSignal },
) => Promise<Result>;

const CONNECT_TIMEOUT_MS = 5_000;
/** Bounds in ms of the socket idle timeout, after which an attempt fails. Within them, it equals the retry budget. */
const IDLE_TIMEOUT_MS = { min: 1_000, max: 30_000 } as const;
const BACKOFF_MS = { min: 100, max: 5_000 } as const;
const SOCKETS_MAX = 50;

/** Sends all requests to S3. It retries transient failures, and reads the credentials again if they are rejected. */
export class S3Connection {
  readonly settings: S3Settings;
  readonly #config: S3ClientConfig;
  #client: S3Client;

  private constructor(settings: S3Settings, config: S3ClientConfig) {
    this.settings = settings;
    this.#client = new S3Client(config);
    this.#config = { ...config, requestHandler: this.#client.config.requestHandler };
  }

  /** @throws OperationError CONFIG_INVALID */
  static async open(): Promise<S3Connection> {
    // Docker Compose sets a missing variable to an empty string, which the SDK would treat as a value.
    for (const [name, value] of Object.entries(process.env))
      if (name.startsWith('AWS_') && value === '') Reflect.deleteProperty(process.env, name);
    const settings = readS3Settings(process.env);
    const { addressing, ca, retryBudgetMs } = settings;
    const { config } = new S3Client();
    const isCustom = (await config.serviceConfiguredEndpoint?.()) !== undefined;
    const files = { ignoreCache: true };
    return new S3Connection(settings, {
      ...files,
      // Unlike the AWS CLI, the SDK ignores `AWS_DEFAULT_REGION`, and has no default. A wrong region is redirected.
      region: await config.region().catch(() => process.env['AWS_DEFAULT_REGION'] ?? 'us-east-1'),
      followRegionRedirects: true,
      forcePathStyle: addressing === undefined ? isCustom : addressing === 'path',
      // Not every S3 service supports the SDK's newer checksums. Uploads send `Content-MD5` instead, which all verify.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      maxAttempts: 1,
      requestHandler: {
        connectionTimeout: CONNECT_TIMEOUT_MS,
        socketTimeout: Math.min(Math.max(retryBudgetMs, IDLE_TIMEOUT_MS.min), IDLE_TIMEOUT_MS.max),
        // Pass an agent and not just its options, because the SDK would ignore the options for large uploads.
        ...(ca !== undefined && { httpsAgent: new Agent({ ca, keepAlive: true, maxSockets: SOCKETS_MAX }) }),
      },
    });
  }

  /**
   * Sends a request, and retries it after transient failures.
   *
   * @param retries - the retry budget, which requests share when a download resumes
   * @throws OperationError as `s3Error` returns it; the signal's reason
   */
  async send<Result>(
    call: S3Call,
    request: S3Request<Result>,
    retries: Retries = this.retries(call),
  ): Promise<Result> {
    const { signal } = call;
    for (let isRenewed = false; ;) {
      const client = this.#client;
      try {
        return await request(client, signal === undefined ? {} : { abortSignal: signal });
      } catch (error) {
        if (!isRenewed && mayNeedCredentials(error) && (await this.#renew(client))) isRenewed = true;
        else await retries(error);
      }
    }
  }

  /** Starts a new retry budget. Besides the retries of transient failures, it allows one for a corrected clock. */
  retries({ action, path, signal }: S3Call): Retries {
    const backoff = new Backoff(BACKOFF_MS.min, BACKOFF_MS.max);
    let deadlineMs: number | undefined;
    let hasRetriedForClock = false;
    return async (error) => {
      signal?.throwIfAborted();
      if (!hasRetriedForClock && !isTransient(error) && mayNeedCorrectedClock(error)) {
        hasRetriedForClock = true;
        return;
      }
      deadlineMs ??= performance.now() + this.settings.retryBudgetMs;
      const leftMs = deadlineMs - performance.now();
      if (!isTransient(error) || leftMs <= 0) throw s3Error(action, path, error);
      await sleep(Math.min(backoff.nextMs(), leftMs), { signal });
      signal?.throwIfAborted();
    };
  }

  /** Reads the credentials again. Resolves to whether they differ from the rejected ones. */
  async #renew(rejected: S3Client): Promise<boolean> {
    // A concurrent request has already renewed the credentials.
    if (rejected !== this.#client) return true;
    const fresh = new S3Client({ ...this.#config, systemClockOffset: rejected.config.systemClockOffset });
    const [before, now] = await Promise.all([rejected, fresh].map(describeCredentials));
    if (now === undefined || now === before) return false;
    this.#client = fresh;
    return true;
  }
}

/** Receives a failure. Resolves when the next attempt is due, and rejects if there is none. */
export type Retries = (error: unknown) => Promise<void>;

function describeCredentials({ config }: S3Client): Promise<string | undefined> {
  return config.credentials().then(
    ({ accessKeyId, secretAccessKey, sessionToken }) =>
      JSON.stringify([accessKeyId, secretAccessKey, sessionToken]),
    () => undefined,
  );
}
