/** Returns the field names of a server's OpenAPI document that no table of its page has. */
export async function undocumentedFields(url: string): Promise<readonly string[]> {
  const names = new Set<string>();
  JSON.parse(await (await fetch(`${url}/openapi.json`)).text(), (key, value) => {
    if (key === 'properties') for (const name of Object.keys(value)) names.add(name);
    return value;
  });
  const page = await (await fetch(`${url}/docs`)).text();
  for (const [, path, tag] of page.matchAll(/<tr><td><code>([^<]*)|(\$\w+)/g))
    names.delete(tag ?? path!.split('.').at(-1)!);
  return [...names];
}
