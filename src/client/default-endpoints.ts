/** Default client endpoints: the addresses of the nodes started by `kvorum cluster start`. */
export const DEFAULT_ENDPOINTS = '127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403';

/** Default directory of a local cluster. */
export const DEFAULT_DIRECTORY = '.kvorum';
