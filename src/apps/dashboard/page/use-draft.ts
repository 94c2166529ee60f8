import { type Context, createContext } from 'preact';
import { useContext, useState } from 'preact/hooks';

/** The unsaved edits of the selected key or document, by form. They outlast the view, which each erasure rebuilds. */
export const Drafts: Context<Map<string, unknown>> = createContext(new Map());

export const DRAFT_DISCARDED =
  'Your unsaved edit was discarded, since the value that it began with may have been erased.';

/**
 * Like `useState`, for an unsaved edit. The third item says whether an earlier edit had to be discarded.
 *
 * @param isCurrent - whether the stored value that an edit holds is still the current one, and so was not erased
 */
export function useDraft<Draft>(
  form: string,
  isCurrent: (draft: Draft) => boolean,
): readonly [Draft | undefined, (draft: Draft | undefined) => void, boolean] {
  const drafts = useContext(Drafts) as Map<string, Draft | undefined>;
  const [state, setState] = useState(() => {
    const kept = drafts.get(form);
    const wasDiscarded = kept !== undefined && !isCurrent(kept);
    if (wasDiscarded) drafts.delete(form);
    return { draft: drafts.get(form), wasDiscarded };
  });
  const setDraft = (draft: Draft | undefined): void => {
    drafts.set(form, draft);
    setState({ draft, wasDiscarded: false });
  };
  return [state.draft, setDraft, state.wasDiscarded];
}
