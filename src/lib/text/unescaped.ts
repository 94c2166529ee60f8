import { tryOr } from '../base/try-or.ts';

/** Decodes percent-escapes such as `%41` in a URL component. */
export function unescaped(text: string): string {
  return text.replaceAll(/(?:%[\da-f]{2})+/gi, (escaped) =>
    tryOr(() => decodeURIComponent(escaped), escaped),
  );
}
