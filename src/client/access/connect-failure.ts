import { StoreError } from '../../lib/base/errors.ts';

/** Converts a failure to connect to a node into a `StoreError`, with advice if retrying would not help. */
export function connectFailure(error: NodeJS.ErrnoException): StoreError {
  if (error instanceof StoreError) return error;
  const { code = '', message } = error;
  if (/^ERR_SSL_.*(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTP_REQUEST)/.test(code))
    return new StoreError('CONFIG_INVALID', 'this port does not use TLS', {
      reason: 'no-tls',
      advice: NO_TLS_ADVICE,
      cause: error,
    });
  if (/^ERR_SSL_.*CERTIFICATE_REQUIRED/.test(code))
    return refused('this node requires a client certificate', error);
  const [, alert] = /^ERR_SSL_.*ALERT_(.+)$/.exec(code) ?? [];
  if (alert !== undefined) {
    const description = alert.toLowerCase().replaceAll('_', ' ');
    return refused(`this node refuses TLS with this client: ${description}`, error);
  }
  const reason =
    code === 'ECONNREFUSED'
      ? 'connection refused'
      : message === 'socket hang up'
        ? 'the connection was closed without a response; this port may require TLS'
        : message || code || error.name;
  return new StoreError('UNREACHABLE', reason, { cause: error });
}

const NO_TLS_ADVICE = 'Connect without TLS: leave out `tls`, KVORUM_CA or --ca. Or start the node with TLS.';
const CLIENT_CERTIFICATE_ADVICE =
  "Specify a certificate signed by the cluster's CA, and its key. `npx kvorum cert client` creates both.";

function refused(message: string, cause: Error): StoreError {
  return new StoreError('CERTIFICATE_REFUSED', message, { advice: CLIENT_CERTIFICATE_ADVICE, cause });
}
