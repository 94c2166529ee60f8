/**
 * Reasons tell errors with the same code apart. A node's error frame has only a code and a text, from which clients
 * derive the reason, so these texts never change. This is the only module that looks for them.
 */

export type ErrorReason =
  | 'unauthenticated' // the cluster requires credentials, and the client has none
  | 'untrusted-caller' // authentication is off, and the client is on another host and has no certificate
  | 'anonymous-denied' // the client has no credentials, and anonymous users lack this permission
  | 'no-role' // the credentials are valid, but their user has no permission at all
  | 'no-delegation' // a server may not act on behalf of this user
  | 'changed-twice' // a transaction changes a key twice
  | 'skipped' // an operator has skipped the command
  | 'no-signer' // the node lacks the key of the CA
  | 'no-number' // the value of a counter is not an integer
  | 'provisional-denial' // a node refuses credentials by its own state, which it could not confirm with a quorum
  | 'untrusted-node' // the client refuses the certificate of a node, and not the node that of the client
  | 'no-tls' // the client uses TLS, and the node does not
  | 'long-wait' // a wait has timed out that lasts as long as the application's own work, as for a lock or a job's result
  | 'secret' // a secret does not open with the client's identity
  | 'no-status' // no node has reported its status
  | `${'unknown' | 'recreated' | 'recovered' | 'related' | 'other'}-cluster` // the verdict of `compareClusters`
  | 'other-project'; // something other than the project's cluster has its port

export const UNAUTHENTICATED = 'this cluster requires authentication';
export const UNTRUSTED_CALLER = 'while authentication is off, a caller on another host';
export const MAY_NOT = 'may not';
export const NO_ROLE = 'has no role that allows anything';
export const NO_DELEGATION = 'cannot act on behalf of';
export const CHANGED_TWICE = 'a transaction changes a key only once';
export const SKIPPED_MESSAGE = 'an operator skipped this command, because it exceeded the time limit';
export const NO_SIGNER = 'no node has the key of the CA: start one with --ca-key';

export const CANNOT_AUTHENTICATE = 'this node cannot authenticate you right now';
export const LACKS_STATE = 'the node is waiting for its state, so try another one';

/** Derives the reason of a node's error; undefined if its code says it all. */
export function decodeReason({
  code,
  message,
}: {
  readonly code: string;
  readonly message: string;
}): ErrorReason | undefined {
  switch (code) {
    case 'DENIED':
      if (message.startsWith(UNAUTHENTICATED)) return 'unauthenticated';
      if (message.startsWith(UNTRUSTED_CALLER)) return 'untrusted-caller';
      if (message.includes(NO_DELEGATION)) return 'no-delegation';
      if (message.includes(`anonymous ${MAY_NOT} `)) return 'anonymous-denied';
      return message.endsWith(NO_ROLE) ? 'no-role' : undefined;
    case 'BAD_REQUEST':
      return message.includes(CHANGED_TWICE) ? 'changed-twice' : undefined;
    case 'MACHINE_FAILED':
      return message === SKIPPED_MESSAGE ? 'skipped' : undefined;
    case 'CONFIG_INVALID':
      return message === NO_SIGNER ? 'no-signer' : undefined;
    case 'NO_LEADER':
      return message.startsWith(CANNOT_AUTHENTICATE) && !message.endsWith(LACKS_STATE)
        ? 'provisional-denial'
        : undefined;
    default:
      return undefined;
  }
}
