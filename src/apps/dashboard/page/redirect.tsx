import { useEffect } from 'preact/hooks';
import { goTo } from './page-location.ts';

/** Replaces the page's URL, for example that of a lookup by that of its result. */
export function Redirect({ to }: { readonly to: string }): null {
  useEffect(() => goTo(to, { replaces: true }), [to]);
  return null;
}
