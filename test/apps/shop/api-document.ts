import type { TSchema } from 'typebox';
import { Compile, type Validator } from 'typebox/schema';
import { expect } from 'vitest';
import type { OpenApi } from '../../../src/apps/shared/openapi.ts';

interface CheckedResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  readonly body: unknown;
}

interface Operation {
  readonly responses: Readonly<
    Record<string, { readonly content?: Readonly<Record<string, { readonly schema: TSchema }>> }>
  >;
}

/** A server's OpenAPI document, against which its responses are validated. */
export class ApiDocument {
  readonly document: OpenApi;
  readonly #validators = new Map<string, Validator>();
  /** Each operation and status that was checked. */
  readonly seen: Set<string> = new Set();

  constructor(document: OpenApi) {
    this.document = document;
  }

  /** Fails unless the document describes the response. Paths without a route are not checked. */
  check(method: string, path: string, { status, headers, text, body }: CheckedResponse): void {
    const match = this.#find(method, path.split('?', 1)[0] ?? '');
    if (match === undefined) return;
    const [route, operation] = match;
    const name = `${method} ${route} ${status}`;
    const response = operation.responses[String(status)];
    expect([name, response !== undefined]).toEqual([name, true]);
    this.seen.add(name);
    const type = headers.get('content-type')?.split(';', 1)[0];
    if (type === 'text/plain') return;
    const content = response?.content;
    if (content === undefined) return expect([name, text]).toEqual([name, '']);
    expect([name, ...Object.keys(content)]).toEqual([name, type]);
    const schema = content[type ?? '']?.schema;
    let validator = this.#validators.get(name);
    if (validator === undefined) {
      // References in the schema are relative to the root of the document.
      validator = Compile({ ...schema, components: this.document.components } as object) as Validator;
      this.#validators.set(name, validator);
    }
    expect([name, validator.Errors(body)[1]]).toEqual([name, []]);
  }

  #find(method: string, path: string): readonly [string, Operation] | undefined {
    const parts = path.split('/');
    const fits = (route: string): boolean => {
      const names = route.split('/');
      return (
        names.length === parts.length && names.every((name, at) => name.startsWith('{') || name === parts[at])
      );
    };
    const routes = Object.keys(this.document.paths).filter(fits);
    // A path without parameters has priority over one with parameters.
    for (const route of routes.toSorted((one, other) => one.indexOf('{') - other.indexOf('{'))) {
      const operation = this.document.paths[route]?.[method.toLowerCase()];
      if (operation !== undefined) return [route, operation as Operation];
    }
    return undefined;
  }
}
