import { readFileSync } from 'node:fs';
import { errorMessage } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { readDuration } from '../../../lib/text/duration.ts';

/** The options of S3 that the AWS SDK does not read itself. */
export interface S3Settings {
  /** Time in ms for which a request is retried, counted from its first failure. */
  readonly retryBudgetMs: number;
  /** The addressing style. If undefined, a custom endpoint uses `path`, since it seldom has a host name per bucket. */
  readonly addressing: 'path' | 'virtual' | undefined;
  /** The server-side encryption parameters of each upload. */
  readonly encryption: {
    readonly ServerSideEncryption: 'AES256' | 'aws:kms' | 'aws:kms:dsse' | undefined;
    readonly SSEKMSKeyId: string | undefined;
  };
  /** The trusted CAs in PEM, instead of the default ones. */
  readonly ca: string | undefined;
}

type Variables = Readonly<Record<string, string | undefined>>;

const RETRY_BUDGET_MS = 30_000;

/**
 * Reads the settings from environment variables. An empty variable counts as unset.
 *
 * @throws OperationError CONFIG_INVALID
 */
export function readS3Settings(variables: Variables): S3Settings {
  const env: Variables = Object.fromEntries(Object.entries(variables).filter(([, value]) => value !== ''));
  const retryTime = env['KVORUM_S3_RETRY_TIME'];
  const SSEKMSKeyId = env['KVORUM_S3_SSE_KMS_KEY_ID'];
  const retryBudgetMs = retryTime === undefined ? RETRY_BUDGET_MS : readDuration(retryTime);
  if (retryBudgetMs === undefined) throw invalid('KVORUM_S3_RETRY_TIME must be a time such as 30s or 5m');
  const ServerSideEncryption = oneOf(env, 'KVORUM_S3_SSE', ['AES256', 'aws:kms', 'aws:kms:dsse']);
  if (SSEKMSKeyId !== undefined && ServerSideEncryption?.startsWith('aws:kms') !== true)
    throw invalid('KVORUM_S3_SSE_KMS_KEY_ID needs KVORUM_S3_SSE=aws:kms');
  const bundle = env['AWS_CA_BUNDLE'];
  return {
    retryBudgetMs,
    addressing: oneOf(env, 'KVORUM_S3_ADDRESSING', ['path', 'virtual']),
    encryption: { ServerSideEncryption, SSEKMSKeyId },
    ca: bundle === undefined ? undefined : readBundle(bundle),
  };
}

function oneOf<const Value extends string>(
  env: Variables,
  name: string,
  values: readonly Value[],
): Value | undefined {
  const given = env[name]?.trim().toLowerCase();
  const value = values.find((each) => each.toLowerCase() === given);
  if (given !== undefined && value === undefined)
    throw invalid(`${name} must be one of ${values.join(', ')}`);
  return value;
}

function readBundle(path: string): string {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw invalid(`AWS_CA_BUNDLE cannot be read: ${errorMessage(error)}`);
  }
  if (!text.includes('CERTIFICATE-----'))
    throw invalid(`AWS_CA_BUNDLE: ${path} contains no certificate in PEM`);
  return text;
}

function invalid(message: string): OperationError {
  return new OperationError('CONFIG_INVALID', message, 'Correct or unset that variable.');
}
