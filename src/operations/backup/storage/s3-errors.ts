import { errorMessage } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { systemCode } from '../../../lib/files/disk-error.ts';

/** The fields by which an error of the AWS SDK or of the network is classified. */
interface RequestError {
  readonly name?: string;
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean };
}

/** A request that S3 has refused, or that has failed for its whole retry budget. */
export class S3Error extends OperationError {}

type Diagnosis = readonly [code: string, advice: string];

const CREDENTIALS: Diagnosis = [
  'S3_DENIED',
  'Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the profile.',
];
const EXPIRED: Diagnosis = [
  'S3_DENIED',
  'Renew the credentials. Those in a file are read again, but those in variables need a restart.',
];
const UNREACHABLE: Diagnosis = ['S3_UNREACHABLE', 'Check the service and AWS_ENDPOINT_URL, and try again.'];
const MISSING: Diagnosis = ['NOT_FOUND', 'Check the name of the file.'];
const UNTRUSTED: Diagnosis = ['CONFIG_INVALID', "Name the file with the server's CA in AWS_CA_BUNDLE."];
const KMS: Diagnosis = [
  'S3_DENIED',
  'Check KVORUM_S3_SSE_KMS_KEY_ID, and the state and the policy of that KMS key.',
];

/** The diagnoses of known errors, by S3's error code, the SDK's error name, or the error code of Node.js. */
const DIAGNOSES: ReadonlyMap<string, Diagnosis> = new Map(
  Object.entries<Diagnosis>({
    InvalidAccessKeyId: CREDENTIALS,
    SignatureDoesNotMatch: CREDENTIALS,
    ExpiredToken: EXPIRED,
    InvalidToken: EXPIRED,
    TokenRefreshRequired: EXPIRED,
    CredentialsProviderError: [
      'CONFIG_INVALID',
      'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give this host a role.',
    ],
    RequestTimeTooSkewed: ['S3_DENIED', "Correct this host's clock."],
    InvalidObjectState: [
      'S3_ARCHIVED',
      'Retrieve the object from its archive storage class, as with `aws s3api restore-object`.',
    ],
    NoSuchKey: MISSING,
    NotFound: MISSING,
    NoSuchBucket: ['CONFIG_INVALID', 'Check the name of the bucket, or create it.'],
    PreconditionFailed: ['S3_UNREACHABLE', 'The object was replaced during the download: try again.'],
    BadDigest: UNREACHABLE,
    IncompleteBody: UNREACHABLE,
    OperationAborted: UNREACHABLE,
    RequestTimeout: UNREACHABLE,
    ERR_INVALID_URL: ['CONFIG_INVALID', 'AWS_ENDPOINT_URL must start with https:// or http://.'],
    EPROTO: ['CONFIG_INVALID', 'Check whether AWS_ENDPOINT_URL must start with http:// instead of https://.'],
    DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
    SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
    UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
    UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
    CERT_HAS_EXPIRED: ['CONFIG_INVALID', "Renew the server's certificate."],
    ERR_TLS_CERT_ALTNAME_INVALID: [
      'CONFIG_INVALID',
      "Check AWS_ENDPOINT_URL and KVORUM_S3_ADDRESSING against the names in the server's certificate.",
    ],
  }),
);

/** Advice on a refusal without a more specific code, by what the request was doing. */
const DENIED = {
  listing: "Check the credentials, and that the bucket's policy allows s3:ListBucket.",
  reading: "Check the credentials, and that the bucket's policy allows s3:GetObject.",
  writing:
    "Check that the bucket's policy allows s3:PutObject. If it requires server-side encryption, set KVORUM_S3_SSE.",
  deleting:
    "Check s3:DeleteObject and the object's lock. If the bucket forbids deletion, expire old files with a lifecycle rule.",
} as const;

export type S3Action = keyof typeof DENIED;

/** Explains a failed request. Its code is S3_UNREACHABLE, S3_DENIED, S3_ARCHIVED, NOT_FOUND or CONFIG_INVALID. */
export function s3Error(action: S3Action, path: string, error: unknown): S3Error {
  const [code, advice] = diagnose(error, action);
  const { name = '' } = error as RequestError;
  // The response to a HEAD request has no body, so the SDK's error has no useful message. Report the status instead.
  const reason = name.startsWith('Unknown') ? `HTTP status ${statusOf(error)}` : errorMessage(error) || name;
  return new S3Error(code, `${action} ${path} failed: ${reason}`, advice);
}

/** Explains a listing whose responses do not show all names. Its code is CONFIG_INVALID. */
export function incompleteListing(directory: string, reason: string): S3Error {
  return new S3Error(
    'CONFIG_INVALID',
    `listing ${directory} failed: ${reason}`,
    'Check that AWS_ENDPOINT_URL names an S3 service that supports ListObjectsV2. To restore from one that does not, copy the files to a directory.',
  );
}

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): boolean {
  return diagnose(error, 'reading') === UNREACHABLE;
}

/**
 * Whether the request may succeed with the time that the SDK has learned from this response. While the host's clock
 * is wrong, the SDK reports a correction with almost every error, even for a missing file.
 */
export function mayNeedCorrectedClock(error: unknown): boolean {
  return (error as RequestError).$metadata?.clockSkewCorrected === true && statusOf(error) !== 404;
}

/** Whether the request may succeed with renewed credentials. A refused HEAD request does not say why it failed. */
export function mayNeedCredentials(error: unknown): boolean {
  const diagnosis = diagnose(error, 'reading');
  const isUnexplained = /^(?:Unknown|\d+$)/.test((error as RequestError).name ?? '');
  return (
    diagnosis === CREDENTIALS ||
    diagnosis === EXPIRED ||
    (isUnexplained && [400, 403].includes(statusOf(error)))
  );
}

function diagnose(error: unknown, action: S3Action): Diagnosis {
  const { name = '' } = error as RequestError;
  const known = DIAGNOSES.get(name) ?? DIAGNOSES.get(systemCode(error) ?? '');
  if (known !== undefined) return known;
  if (name.startsWith('KMS.') && name !== 'KMS.ThrottlingException') return KMS;
  const status = statusOf(error);
  // Services refuse to delete a locked object with various statuses.
  const isLocked = action === 'deleting' && [400, 405, 409].includes(status);
  if (status === 401 || status === 403 || isLocked) return ['S3_DENIED', DENIED[action]];
  if ((status >= 300 && status < 500 && status !== 408 && status !== 429) || status === 501)
    return ['CONFIG_INVALID', 'Check the address, AWS_REGION, AWS_ENDPOINT_URL and the KVORUM_S3 variables.'];
  return UNREACHABLE;
}

function statusOf(error: unknown): number {
  return (error as RequestError).$metadata?.httpStatusCode ?? 0;
}
