/**
 * Returns the name of the environment variable for the private key of the client certificate. Under `kvorum watch --exec`,
 * `KVORUM_KEY` holds the changed key instead, like `KVORUM_EVENT_KEY`, unless the script has set it to something else.
 */
export function keyVariable(environment: Readonly<Record<string, string | undefined>>): string {
  const changed = environment['KVORUM_EVENT_KEY'];
  const isTaken = changed !== undefined && (environment['KVORUM_KEY'] || changed) === changed;
  return isTaken ? 'KVORUM_CLIENT_KEY' : 'KVORUM_KEY';
}
