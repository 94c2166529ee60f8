/** Returns the environment variables that load `fault-shim.ts` into a Node process before any other code. */
export function shimEnvironment(): Readonly<Record<string, string>> {
  return { NODE_OPTIONS: `--import=${new URL('fault-shim.ts', import.meta.url).href}` };
}
