/** Whether the name of a file or key says that it holds JSON. */
export function isJsonName(name: string): boolean {
  return /\.json$/i.test(name);
}

/** Describes the first error in a JSON text. A byte order mark is no error. */
export function findJsonError(text: string): string | undefined {
  try {
    JSON.parse(text.replace(/^\ufeff/, ''));
    return undefined;
  } catch (error) {
    // The dashboard's page uses this too, and `errorMessage` would add the table of all errors to it.
    return (error as SyntaxError).message;
  }
}
