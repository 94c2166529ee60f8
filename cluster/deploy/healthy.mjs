/**
 * Container health check: probes a process in the same container, and exits with status 0 if it is healthy. The
 * argument gives the port and path, as in `node healthy.mjs 8080/readyz`. Without one, it probes the node.
 */
import { readFileSync } from 'node:fs';
import { get as getPlainly } from 'node:http';
import { get as getSecurely } from 'node:https';

const [given] = process.argv.slice(2);
const address = given === undefined ? `${readNodeAddress()}/health` : `127.0.0.1:${given}`;
const RESPONSE_TIMEOUT_MS = 4_000;

process.exitCode = (await isHealthy()) ? 0 : 1;

async function isHealthy() {
  const status = await fetchStatusCode(getPlainly, `http://${address}`);
  // A process with TLS redirects callers from HTTP to HTTPS.
  const isElsewhere = status === 426 || (status >= 300 && status < 400);
  return isSuccess(isElsewhere ? await fetchStatusCode(getSecurely, `https://${address}`) : status);
}

/** Returns where the node listens, or the default if it could not record that. */
function readNodeAddress() {
  try {
    const address = readFileSync(process.env.KVORUM_LISTEN_FILE, 'utf8').trim();
    return address.replace(/^(0\.0\.0\.0|\[::\]):/, '127.0.0.1:');
  } catch {
    return '127.0.0.1:7401';
  }
}

function isSuccess(status) {
  return status >= 200 && status < 300;
}

/**
 * Returns the response status, or 0 without a response. The certificate is not verified, because it is issued for
 * external callers.
 */
function fetchStatusCode(get, url) {
  return new Promise((resolve) => {
    const request = get(
      url,
      { timeout: RESPONSE_TIMEOUT_MS, agent: false, rejectUnauthorized: false },
      (response) => {
        response.resume();
        resolve(response.statusCode);
      },
    );
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(0));
  });
}
