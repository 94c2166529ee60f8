import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import { makeDataDirectory } from '../../lib/files/git-ignore.ts';
import type { TlsSettings } from './tls-settings.ts';

/** A certificate that the cluster issued to a node, with its private key. */
export interface IssuedNodeCertificate {
  /** All CAs that the cluster trusts. */
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

const CA_FILE = 'ca.pem';
/** Name of the file that holds both the node's certificate and its key, so that the two are replaced atomically. */
const NODE_FILE = 'node.pem';

/** Names of the certificate files in a node's data directory. */
export const NODE_CERTIFICATE_FILES: readonly string[] = [CA_FILE, NODE_FILE];

/** Returns the TLS settings for the certificate in a node's data directory, or undefined if there is none. */
export function storedTlsSettings(directory: string): Omit<TlsSettings, 'mode'> | undefined {
  const node = join(directory, NODE_FILE);
  if (!existsSync(node)) return undefined;
  return { ca: join(directory, CA_FILE), cert: node, key: node, renews: true };
}

/** Stores a node's first certificate in its data directory. */
export async function storeNodeCertificate(directory: string, issued: IssuedNodeCertificate): Promise<void> {
  makeDataDirectory(directory, 0o700);
  await replaceFile(join(directory, CA_FILE), issued.ca);
  await replaceNodeCertificate(join(directory, NODE_FILE), issued);
}

/** Replaces certificate and key in the file that holds both. */
export function replaceNodeCertificate(
  path: string,
  { certificate, key }: Omit<IssuedNodeCertificate, 'ca'>,
): Promise<void> {
  return replaceFile(path, `${certificate}${key}`);
}
