import type { ShopRefusal } from '../../core/machine/features/shop/shop-types.ts';

type ServerProblem =
  | 'malformed-request'
  | 'malformed-json'
  | 'invalid'
  | 'key-missing'
  | 'login-failed'
  | 'login-needed'
  | 'token-needed'
  | 'certificate-needed'
  | 'not-allowed'
  | 'origin-not-allowed'
  | 'address-not-allowed'
  | 'unknown-path'
  | 'wrong-method'
  | 'too-slow'
  | 'body-too-large'
  | 'wrong-content-type'
  | 'order-archived'
  | 'api-ended'
  | 'rate-limited'
  | 'headers-too-large'
  | 'internal'
  | 'unavailable'
  | 'too-busy'
  | 'too-many-logins'
  | 'too-many-streams'
  | 'unknown-outcome'
  | 'no-space';

type GatewayProblem =
  | 'unclear-path'
  | 'unclear-host'
  | 'expectation-failed'
  | 'no-answer'
  | 'no-instance'
  | 'auth-unavailable'
  | 'maintenance'
  | 'too-late';

type DataProblem = 'not-found' | 'duplicate' | 'index-unusable' | 'job-gone' | 'run-ended' | 'revision-gone';

/** Stable error codes of the HTTP API. Clients should act on the code; the messages are only for people. */
export type ProblemCode = ServerProblem | GatewayProblem | DataProblem | ShopRefusal;

export interface ProblemInfo {
  /** HTTP status. */
  readonly status: number;
  readonly title: string;
  /** What the client should do next, as a sentence. */
  readonly advice: string;
  /** Whether an identical request may succeed later. */
  readonly retryable?: true;
}

const LATER = 'Send the request again after the time in Retry-After.';
const READ_AGAIN = 'Read the order to see its state.';
const UNLESS_UNKNOWN =
  'Send the request again, unless `outcome` is unknown: then read first whether it took effect.';

/** Status, title and advice for every error code that a response can report. */
export const PROBLEMS: Readonly<Record<ProblemCode, ProblemInfo>> = {
  'malformed-request': {
    status: 400,
    title: 'Malformed HTTP request',
    advice: 'Send HTTP/1.1 to this port.',
  },
  'malformed-json': { status: 400, title: 'The body is not JSON', advice: 'Send one JSON object in UTF-8.' },
  invalid: { status: 400, title: 'Invalid fields', advice: 'Correct the fields that `errors` names.' },
  'key-missing': {
    status: 400,
    title: 'The request needs an idempotency key',
    advice: 'Add the header Idempotency-Key with a new random string. Use the same one for retries.',
  },
  'unclear-path': {
    status: 400,
    title: 'The path is ambiguous',
    advice: 'Spell the path exactly, without encoded slashes and dot segments.',
  },
  'unclear-host': { status: 400, title: 'The host is missing or ambiguous', advice: 'Send one Host header.' },
  'login-needed': {
    status: 401,
    title: 'No valid session',
    advice: 'Log in with POST /v1/sessions, and send its token as Authorization: Bearer TOKEN.',
  },
  'login-failed': {
    status: 401,
    title: 'Name or password is wrong',
    advice: 'Check both. Staff can issue a password reset token.',
  },
  'token-needed': {
    status: 401,
    title: 'No valid token or key',
    advice: 'Get one from the operator of this API, and send it as Authorization: Bearer TOKEN.',
  },
  'certificate-needed': {
    status: 401,
    title: 'No valid certificate',
    advice: 'Get one from the operator of this API, and present it when you connect.',
  },
  'not-allowed': {
    status: 403,
    title: 'Not allowed',
    advice: 'Ask a member of staff, or an admin if you are one.',
  },
  'origin-not-allowed': {
    status: 403,
    title: 'This origin is not allowed',
    advice: 'Ask the operator to add the origin to the policy of the route.',
  },
  'address-not-allowed': {
    status: 403,
    title: 'This address is not allowed',
    advice: 'Ask the operator to add the address to the allowlist of the route.',
  },
  'unknown-path': { status: 404, title: 'Not found', advice: 'See /docs for all paths.' },
  'not-found': {
    status: 404,
    title: 'No such key, document, job or run',
    advice: 'Check the key or the id.',
  },
  'unknown-user': { status: 404, title: 'No such user', advice: 'Check the id.' },
  'unknown-product': { status: 404, title: 'No such product', advice: 'Check the id or the SKU.' },
  'unknown-order': { status: 404, title: 'No such order', advice: 'Check the id. You see only your own.' },
  'unknown-session': {
    status: 404,
    title: 'No such session',
    advice: 'It has expired or was revoked: no action is needed.',
  },
  'unknown-refund': { status: 404, title: 'No such refund', advice: 'Read the order to see its refunds.' },
  'unknown-token': {
    status: 404,
    title: 'The token is not valid',
    advice: 'It was used or replaced, or has expired: request a new one.',
  },
  'wrong-method': { status: 405, title: 'Method not allowed', advice: 'Use a method that Allow names.' },
  'too-slow': {
    status: 408,
    title: 'The request took too long',
    advice: 'Send it again, over a faster connection.',
    retryable: true,
  },
  duplicate: {
    status: 409,
    title: 'Another document has this value',
    advice: 'Change the value, or update the document that has it.',
  },
  'index-unusable': {
    status: 409,
    title: 'The index cannot be used',
    advice: 'Find the cause with `npx kvorum collection show`.',
  },
  'job-gone': {
    status: 409,
    title: 'The receipt is no longer valid',
    advice: 'Stop working on the job. Extend long jobs before `finishMs` has passed.',
  },
  'run-ended': { status: 409, title: 'The run has ended', advice: 'Read the run to see its state.' },
  'name-taken': { status: 409, title: 'The name is taken', advice: 'Choose another name.' },
  'email-taken': {
    status: 409,
    title: 'The email address is taken',
    advice: 'Log in with it, or use another one.',
  },
  'sku-taken': { status: 409, title: 'The SKU is taken', advice: 'Choose another one.' },
  'not-on-sale': { status: 409, title: 'Not on sale', advice: 'Leave the product out of the order.' },
  'out-of-stock': {
    status: 409,
    title: 'Out of stock',
    advice: 'Order no more units than `short` says are left.',
  },
  'stock-limit': { status: 409, title: 'Too many units', advice: 'Add fewer units.' },
  'product-in-use': {
    status: 409,
    title: 'Open orders contain the product',
    advice: 'Set `active` to false, and delete it once they are confirmed or cancelled.',
  },
  'already-paid': {
    status: 409,
    title: 'The order is paid',
    advice: 'Only its address can change: send that alone, by PATCH.',
  },
  'not-paid': { status: 409, title: 'The order is not paid', advice: 'Record its payment first.' },
  'fully-refunded': {
    status: 409,
    title: 'The order is fully refunded',
    advice: 'Cancel it. To ship it anyway, add ?force=true.',
  },
  'not-confirmed': {
    status: 409,
    title: 'The order is not confirmed',
    advice: 'Confirm receipt after staff have confirmed the order.',
  },
  'already-received': { status: 409, title: 'The receipt is confirmed', advice: 'No action is needed.' },
  'already-confirmed': { status: 409, title: 'The order is confirmed', advice: READ_AGAIN },
  'already-cancelled': { status: 409, title: 'The order is cancelled', advice: 'Make a new order.' },
  'password-changed': { status: 409, title: 'The password has changed', advice: 'Log in again.' },
  'not-a-cart': {
    status: 409,
    title: 'The lines can no longer change',
    advice: 'Cancel the order, and open a new cart.',
  },
  'is-a-cart': { status: 409, title: 'The order is still a cart', advice: 'Check it out first.' },
  'empty-order': { status: 409, title: 'The order is empty', advice: 'Add a line first.' },
  'order-limit': { status: 409, title: 'Order limit exceeded', advice: 'Make several orders.' },
  'price-changed': {
    status: 409,
    title: 'The price has changed',
    advice: 'Show the new total to the customer, then check out with it.',
  },
  'payment-taken': {
    status: 409,
    title: 'The payment is recorded differently',
    advice: 'Check the reference and the amount.',
  },
  'payment-state': {
    status: 409,
    title: 'The outcome is final',
    advice: 'The refund has failed. Record a new one.',
  },
  'refund-limit': {
    status: 409,
    title: 'More than can be refunded',
    advice: 'Refund at most what was captured and not yet refunded.',
  },
  'currency-in-use': { status: 409, title: 'The currency is fixed', advice: 'Use the current one.' },
  'subscription-limit': {
    status: 409,
    title: 'The shop has too many subscriptions',
    advice: 'Unsubscribe one first.',
  },
  'not-settled': {
    status: 409,
    title: 'The order cannot be archived yet',
    advice: 'Close it, and settle its payments and refunds.',
  },
  'order-archived': {
    status: 410,
    title: 'The order is archived',
    advice: 'Ask the operator of the shop, who has the archive.',
  },
  'revision-gone': {
    status: 410,
    title: 'The store does not have this revision',
    advice: 'List the keys again, and continue from the revision of that list.',
  },
  'api-ended': {
    status: 410,
    title: 'This version of the API is retired',
    advice: 'Use a newer version: /docs lists them.',
  },
  changed: {
    status: 412,
    title: 'It has changed since you read it',
    advice: 'Read it again, and repeat the change with the new ETag.',
  },
  'body-too-large': { status: 413, title: 'The body is too large', advice: 'Send less at a time.' },
  'wrong-content-type': {
    status: 415,
    title: 'Unsupported content type',
    advice: 'Send JSON with Content-Type: application/json.',
  },
  'expectation-failed': {
    status: 417,
    title: 'The expectation cannot be met',
    advice: 'Leave out the header Expect.',
  },
  'key-reused': {
    status: 422,
    title: 'The idempotency key was used for another request',
    advice: 'Use a new random Idempotency-Key for each new request.',
  },
  'rate-limited': {
    status: 429,
    title: 'Rate limit exceeded',
    advice: LATER,
    retryable: true,
  },
  'headers-too-large': { status: 431, title: 'The headers are too large', advice: 'Send fewer headers.' },
  internal: {
    status: 500,
    title: 'The server has a bug',
    advice: 'Report it with the requestId, which is also in the server log.',
  },
  'no-answer': {
    status: 502,
    title: 'The service did not respond',
    advice: UNLESS_UNKNOWN,
    retryable: true,
  },
  'no-instance': { status: 503, title: 'The service is not running', advice: LATER, retryable: true },
  'auth-unavailable': {
    status: 503,
    title: 'The authentication service is unavailable',
    advice: LATER,
    retryable: true,
  },
  maintenance: { status: 503, title: 'Down for maintenance', advice: LATER, retryable: true },
  unavailable: { status: 503, title: 'The store is unavailable', advice: LATER, retryable: true },
  'too-busy': { status: 503, title: 'Too many requests', advice: LATER, retryable: true },
  'too-many-logins': { status: 503, title: 'Too many concurrent logins', advice: LATER, retryable: true },
  'too-many-streams': { status: 503, title: 'Too many event streams', advice: LATER, retryable: true },
  'too-late': {
    status: 504,
    title: 'The service did not respond in time',
    advice: UNLESS_UNKNOWN,
    retryable: true,
  },
  'unknown-outcome': {
    status: 504,
    title: 'It may or may not have taken effect',
    advice: 'Send the request again with the same Idempotency-Key, or read whether it took effect.',
    retryable: true,
  },
  'no-space': { status: 507, title: 'The store is full', advice: 'Ask its operator to free some space.' },
};
