/** Key prefix reserved for the gateways. */
export const GATEWAY_KEY_PREFIX = 'kvorum/gateway/';
/** Key prefix of the secrets that only gateways need. */
export const GATEWAY_SECRETS: string = `${GATEWAY_KEY_PREFIX}secrets/`;
/** Store key of the private keys with which gateways sign caller identities. */
export const PRIVATE_KEYS_STORE_KEY: string = `${GATEWAY_SECRETS}keys`;
/** Store key of the public keys with which services authenticate their gateways. */
export const PUBLIC_KEYS_STORE_KEY: string = `${GATEWAY_KEY_PREFIX}public-keys`;
/** Store key of secrets that older data may hold, with which services verified an HMAC. Gateways delete it. */
export const SHARED_SECRETS_STORE_KEY: string = `${GATEWAY_KEY_PREFIX}keys`;
/** The store keys with which a caller's identity can be signed. */
export const SIGNING_SECRET_STORE_KEYS: readonly string[] = [
  PRIVATE_KEYS_STORE_KEY,
  SHARED_SECRETS_STORE_KEY,
];
/** All store keys on which a service's trust in a gateway depends. */
export const TRUST_STORE_KEYS: readonly string[] = [
  PRIVATE_KEYS_STORE_KEY,
  PUBLIC_KEYS_STORE_KEY,
  SHARED_SECRETS_STORE_KEY,
];
