/** Encrypts log lines for one reader, so that they can pass through the store without exposure in its history and backups. */

export interface LogReader {
  /** Public key, in the age format. */
  readonly recipient: string;
  readonly decrypt: (encrypted: string) => Promise<string>;
}

/** Generates a key pair whose private key exists only in memory. */
export async function createLogReader(): Promise<LogReader> {
  const { Decrypter, generateIdentity, identityToRecipient } = await import('age-encryption');
  const identity = await generateIdentity();
  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  return {
    recipient: await identityToRecipient(identity),
    decrypt: (encrypted) => decrypter.decrypt(Buffer.from(encrypted, 'base64'), 'text'),
  };
}

/** Returns the encrypted text in Base64. */
export async function encryptLog(text: string, recipient: string): Promise<string> {
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  return Buffer.from(await encrypter.encrypt(text)).toString('base64');
}
