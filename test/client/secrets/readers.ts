import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateHybridIdentity, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

export interface Reader {
  readonly recipient: string;
  readonly identity: string;
  readonly identityFile: string;
}

/** Creates a key pair, with the private key in a temporary file. */
export async function createReader({
  isPostQuantum = false,
}: { readonly isPostQuantum?: boolean } = {}): Promise<Reader> {
  // oxlint-disable-next-line typescript/no-deprecated -- `secret keygen` creates these by default
  const identity = await (isPostQuantum ? generateHybridIdentity() : generateX25519Identity());
  const identityFile = join(temporaryDirectory(), 'reader.key');
  writeFileSync(identityFile, `${identity}\n`);
  return { recipient: await identityToRecipient(identity), identity, identityFile };
}
