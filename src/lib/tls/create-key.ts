import { generateKeyPairSync, type KeyObject } from 'node:crypto';

export interface CreatedKey {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
  /** The private key in PEM format. */
  readonly key: string;
}

/** Creates a key pair for a certificate. */
export function createKey(): CreatedKey {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return { publicKey, privateKey, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) };
}
