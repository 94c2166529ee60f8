import type { JSX } from 'preact';
import type { PageState } from '../live-state.ts';
import type { PageFilter } from '../page-filter.ts';
import type { PageLocation } from '../page-location.ts';

export interface ViewProps {
  readonly pageState: PageState;
  /** Query parameters of the page's URL, including those of the view. */
  readonly location: PageLocation;
  readonly filter: PageFilter;
}

/** The page's one search field. Typing narrows the rows that are shown. */
export interface Search {
  readonly label: string;
  readonly placeholder: string;
  /** The field's content at the current URL. */
  readonly text: string;
  /** Returns the URL for a text while the viewer types it. */
  readonly urlOnInput: (text: string) => string;
  /** Returns the URL to which Enter leads. Absent if Enter does nothing more. */
  readonly urlOnSubmit?: (text: string) => string;
}

/** One of the views of the page. */
export interface View {
  /** Value of `view` in the URL; empty for the default view. */
  readonly name: string;
  readonly title: string;
  /** Whether the view's rows have a health status. If true, the page shows the "Only problems" checkbox. */
  readonly hasHealth: boolean;
  /** Returns the view's own search field at a URL. Without one, the field is a plain filter. */
  readonly searchAt?: (location: PageLocation) => Search | undefined;
  readonly Content: (props: ViewProps) => JSX.Element;
}
