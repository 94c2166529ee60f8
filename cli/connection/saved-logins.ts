import { mkdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { splitList } from '../../src/lib/text/split-list.ts';
import { context } from '../context.ts';
import { note } from '../output/output.ts';

/** A login that `kvorum login` saved for later commands. */
export interface SavedLogin {
  /** Addresses of the cluster's nodes. */
  readonly endpoints: readonly string[];
  readonly user: string;
  readonly token: string;
  /** Expiry of the login, as an ISO date. */
  readonly endsAt: string;
  /** Trusted CAs in PEM format. Empty means the CAs built into Node.js; undefined means no TLS. */
  readonly authorities?: readonly string[];
}

const LOGINS_MAX = 100;

/** Returns the path of the logins file, in the user's configuration directory. */
export function loginsFile(): string {
  const { XDG_CONFIG_HOME: config = '', APPDATA: data = '' } = context().env;
  const folder = config || (process.platform === 'win32' && data) || join(homedir(), '.config');
  return join(folder, 'kvorum', 'logins.json');
}

/**
 * Finds the login for a cluster.
 *
 * @param endpoints - some of the cluster's nodes; if omitted, the latest login is returned
 */
export function findLogin(endpoints?: string): SavedLogin | undefined {
  const logins = [...readLogins(), ...readLogins(hostFile())];
  return endpoints === undefined ? logins[0] : logins.find((login) => isAt(login, addressesIn(endpoints)));
}

/** Saves a login as the latest, replacing any earlier login for the same cluster. */
export async function saveLogin(login: SavedLogin): Promise<void> {
  const others = readLogins().filter((each) => !isAt(each, login.endpoints));
  await writeLogins([login, ...others].slice(0, LOGINS_MAX));
}

export function deleteLogin(login: SavedLogin): Promise<void> {
  return writeLogins(readLogins().filter(({ token }) => token !== login.token));
}

function isAt({ endpoints }: SavedLogin, places: readonly string[]): boolean {
  return endpoints.some((endpoint) => places.includes(endpoint));
}

/** Returns the endpoints as `host:port`, without a scheme. */
export function addressesIn(endpoints: string): readonly string[] {
  return splitList(endpoints).map((endpoint) => endpoint.replace(/^\w+:\/\/|\/$/g, ''));
}

/**
 * Returns the path of the host-wide logins file, which `kvorum init` provides so that all users find the cluster. Its
 * entries have no user or token.
 */
function hostFile(): string {
  const [folder = ''] = (context().env['XDG_CONFIG_DIRS'] ?? '').split(':');
  return join(folder || '/etc/xdg', 'kvorum', 'logins.json');
}

function readLogins(file: string = loginsFile()): readonly SavedLogin[] {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch {
    return []; // A user who never logs in may have no such directory, or no permission to read it.
  }
  try {
    return (JSON.parse(text) as { readonly logins: readonly SavedLogin[] }).logins;
  } catch {
    note(`${file} is corrupt, so its logins are ignored: log in again`);
    return [];
  }
}

/** Writes the logins file, readable only by the user, because a token is as sensitive as a password. */
async function writeLogins(logins: readonly SavedLogin[]): Promise<void> {
  const { replaceFile } = await import('../../src/lib/files/atomic-file.ts');
  const file = loginsFile();
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  await replaceFile(file, `${JSON.stringify({ logins }, undefined, 2)}\n`);
}
