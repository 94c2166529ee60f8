/**
 * Returns the URL from which a worker thread or a child process starts: the source, or its `.js` file in the bundle.
 *
 * @param from - `import.meta.url` of the caller
 * @param module - the module's relative path, with `.ts`
 */
export function entryPointUrl(from: string, module: string): URL {
  return new URL(from.endsWith('.ts') ? module : module.replace(/\.ts$/, '.js'), from);
}
