import { isRecord } from '../../../lib/base/is-object.ts';
import { type Part, partOf } from '../../shared/openapi-parts.ts';

const REFERENCE = /^#\/components\/([^/]+)\/([^/]+)(.*)$/s;

/**
 * Merges the components of all services into one document. Each name is prefixed with its service, so that two services
 * can each have a `User`. Only referenced components are included.
 */
export class Components {
  readonly #sections = new Map<string, Map<string, unknown>>();

  /** Copies a part of a document, rewriting its references to the new names. */
  take(value: unknown, service: string, document: Part): unknown {
    if (Array.isArray(value)) return value.map((each) => this.take(each, service, document));
    if (typeof value === 'string') return this.#reference(value, service, document);
    if (!isRecord(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [name, this.take(each, service, document)]),
    );
  }

  /** Imports a component, and returns its new name. */
  name(section: string, name: string, service: string, document: Part): string {
    const renamed = `${service}.${name}`.replaceAll(/[^\w.-]/g, '_');
    const taken = this.#sections.get(section) ?? new Map<string, unknown>();
    this.#sections.set(section, taken);
    if (taken.has(renamed)) return renamed;
    // Register the component before copying its content, which may refer to the component itself.
    taken.set(renamed, {});
    taken.set(renamed, this.take(partOf(partOf(document['components'])[section])[name], service, document));
    return renamed;
  }

  /** The imported components, in the layout of an OpenAPI document. */
  get all(): Part {
    return Object.fromEntries(
      Array.from(this.#sections, ([section, taken]) => [section, Object.fromEntries(taken)]),
    );
  }

  #reference(text: string, service: string, document: Part): string {
    const [, section, name, rest = ''] = REFERENCE.exec(text) ?? [];
    if (section === undefined || name === undefined) return text;
    return `#/components/${section}/${this.name(section, name, service, document)}${rest}`;
  }
}
