import type { JSX } from 'preact';
import { filterIn, urlWithFilter } from './page-filter.ts';
import { goTo, type PageLocation } from './page-location.ts';
import type { Search, View } from './views/view.ts';

export interface SearchControlsProps {
  readonly view: View;
  readonly location: PageLocation;
}

/** The page's search field, and the checkbox that hides healthy rows. */
export function SearchControls({ view, location }: SearchControlsProps): JSX.Element {
  const ownSearch = view.searchAt?.(location);
  const { label, placeholder, text, urlOnInput, urlOnSubmit } = ownSearch ?? plainFilter(location);
  return (
    <>
      <input
        type="search"
        class={ownSearch === undefined ? '' : 'wide'}
        aria-label={label}
        placeholder={placeholder}
        value={text}
        onInput={({ currentTarget }) => goTo(urlOnInput(currentTarget.value), { replaces: true })}
        onKeyDown={({ key, isComposing, currentTarget }) => {
          if (key === 'Enter' && !isComposing && urlOnSubmit !== undefined)
            goTo(urlOnSubmit(currentTarget.value));
        }}
      />
      {view.hasHealth && ownSearch === undefined && (
        <label>
          <input
            type="checkbox"
            checked={filterIn(location).onlyWrong}
            onChange={({ currentTarget }) =>
              goTo(urlWithFilter(location, { only: currentTarget.checked ? 'wrong' : '' }), {
                replaces: true,
              })
            }
          />{' '}
          Only problems
        </label>
      )}
    </>
  );
}

function plainFilter(location: PageLocation): Search {
  return {
    label: 'Filter',
    placeholder: 'Filter',
    text: filterIn(location).text,
    urlOnInput: (q) => urlWithFilter(location, { q }),
  };
}
