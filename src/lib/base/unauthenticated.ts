/** The refusal of a client without credentials. A node cannot know what kind of client that is, so it gives no advice. */
export const UNAUTHENTICATED = 'this cluster requires authentication';

/** Advice for an application, which never uses the saved login of the command line. */
export const APPLICATION_CREDENTIALS_ADVICE =
  'Provide a token in KVORUM_TOKEN_FILE, or a client certificate. To run a script as yourself, use `npx kvorum exec -- COMMAND`.';
