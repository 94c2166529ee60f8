/** How the page shows and edits a value. `json` is typed JSON, which can express every value. */
export const FIELD_TYPES = ['text', 'number', 'boolean', 'date', 'bigint', 'json'] as const;

/** Characters that a text area would alter, or that a shell command cannot contain. */
export const UNEDITABLE_CHARACTERS: RegExp = /[\r\0]/;

/** A value as text. The type is explicit, so that the text `42` never becomes a number. */
export interface FieldValue {
  readonly type: (typeof FIELD_TYPES)[number];
  readonly text: string;
}

/** A top-level field of a document. */
export interface DocumentField extends FieldValue {
  readonly name: string;
}

/** Returns a value as typed JSON, without validating it. */
export function fieldJson({ type, text }: FieldValue): string {
  if (type === 'text') return JSON.stringify(text);
  return type === 'date' || type === 'bigint' ? JSON.stringify({ [`$${type}`]: text.trim() }) : text;
}
