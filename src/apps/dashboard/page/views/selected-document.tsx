import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ShapeIssue } from '../../../../client/collection/shape/check-shape.ts';
import { isAny } from '../../../../client/collection/shape/shape-variants.ts';
import {
  checkField,
  type DocumentField,
  FIELD_TYPES,
  fieldJson,
  findSyntaxError,
} from '../../document-field.ts';
import type { CollectionRow, CollectionsData, ShownDocument } from '../../sources/collections-data.ts';
import { ActionButton } from '../action-button.tsx';
import { DiffTable, TextDiff } from '../diff-table.tsx';
import { QueryForm } from '../query-form.tsx';
import { DRAFT_DISCARDED, useDraft } from '../use-draft.ts';

/** Maximum height of a text area, in lines. */
const ROWS_MAX = 8;
/** Approximate number of characters in one line of a text area. */
const LINE_LENGTH = 80;

export interface SelectedDocumentProps extends Pick<CollectionsData, 'history'> {
  readonly collection: CollectionRow;
  readonly document: ShownDocument;
}

/** The fields as the viewer has edited them, and the document at the first edit. */
interface Draft {
  readonly base: ShownDocument;
  readonly fields: readonly DocumentField[];
  /** Whether the viewer wants to save values that the shape does not allow. */
  readonly force?: boolean;
}

/** Shows a document as a form, and its recent changes. */
export function SelectedDocument({ collection, document, history }: SelectedDocumentProps): JSX.Element {
  return (
    <>
      <Editor collection={collection} document={document} />
      {history && (
        <section class="card" aria-label="Recent changes">
          <h2>Recent changes</h2>
          {history.problem !== '' && <p class="warning">The changes are incomplete: {history.problem}</p>}
          {history.changes.length === 0 && <p class="dim">None in the history that the cluster retains.</p>}
          {history.changes.map(({ revision, text, diff }) => (
            <div key={`${revision} ${text}`} class="change">
              <span class="dim">Revision {revision}:</span> {text}
              {diff.rows.length > 0 && <DiffTable diff={diff} />}
            </div>
          ))}
        </section>
      )}
    </>
  );
}

const CHANGED = 'The stored document has changed since you began to edit.';
const STALE_FIELDS = 'The application derives fields of this document, which an edit here leaves stale.';

function Editor({ collection, document }: Omit<SelectedDocumentProps, 'history'>): JSX.Element {
  const [draft, setDraft, wasDiscarded] = useDraft<Draft>('document', (kept) => isBase(document, kept));
  const { base, fields } = draft ?? { base: document, fields: document.fields };
  const edit = (changed: readonly DocumentField[]): void => setDraft({ base, fields: changed });
  const add = (name: string): void => {
    if (name !== '' && named(fields, name) === undefined) edit([...fields, { name, type: 'text', text: '' }]);
  };
  const exists = base.version !== '';
  const target = { collection: collection.name, key: base.key, version: base.version };
  const set = without(fields, base.fields);
  const replaced = without(base.fields, fields);
  const unset = replaced.map(({ name }) => name).filter((name) => set.every((field) => field.name !== name));
  const issuesOf = (name: string): readonly ShapeIssue[] =>
    checkField(document.shape, name, named(fields, name), named(base.fields, name));
  const changedNames = [...set.map(({ name }) => name), ...unset];
  const isWellFormed = set.every((field) => findSyntaxError(field) === undefined);
  const needsOverride =
    isWellFormed && changedNames.some((name) => document.derivesFields || issuesOf(name).length > 0);
  const force = draft?.force === true;
  return (
    <section class="card" aria-label="Document" data-draft={set.length + unset.length > 0}>
      <h2>{String(base.key)}</h2>
      {!exists && <p>This document does not exist.</p>}
      {wasDiscarded && <p class="warning">{DRAFT_DISCARDED}</p>}
      {base.version !== document.version && <p class="warning">{CHANGED}</p>}
      <form onSubmit={(event) => event.preventDefault()}>
        {fields.map((field, at) => (
          <Field
            key={field.name}
            field={field}
            isKey={field.name === collection.key}
            issues={issuesOf(field.name)}
            onChange={(...changed) => edit(fields.toSpliced(at, 1, ...changed))}
          />
        ))}
        <Issues issues={unset.flatMap(issuesOf)} />
        {needsOverride && document.derivesFields && <p class="warning">{STALE_FIELDS}</p>}
        <div class="controls">
          {(needsOverride || (document.hasRules && changedNames.length > 0)) && (
            <Override isSet={force} onChange={() => setDraft({ base, fields, force: !force })} />
          )}
          <ActionButton
            label="Save"
            question={`Save these changes to ${base.key}?`}
            buildAction={() => ({ kind: 'edit-document', ...target, set, unset, ...(force && { force }) })}
            onDone={() => setDraft(undefined)}
            isHidden={set.length + unset.length === 0 || !isWellFormed || (needsOverride && !force)}
            isDefault
          >
            <TextDiff before={textOf(base.fields)} after={textOf(fields)} />
            <Limits hasShape={!isAny(document.shape)} />
          </ActionButton>
          {draft !== undefined && (
            <button type="button" class="small" onClick={() => setDraft(undefined)}>
              Discard
            </button>
          )}
          <ActionButton
            label="Delete"
            question={`Delete ${base.key} from ${collection.name}?`}
            buildAction={() => ({ kind: 'delete-document', ...target })}
            isHidden={!exists || draft !== undefined}
          />
        </div>
      </form>
      {exists && <QueryForm key={fields.length} label="New field" text="" verb="Add" onQuery={add} />}
    </section>
  );
}

function isBase({ version }: ShownDocument, { base }: Draft): boolean {
  return base.version === version;
}

/** Returns the fields that have no equal among the others. */
function without(
  fields: readonly DocumentField[],
  others: readonly DocumentField[],
): readonly DocumentField[] {
  const byName = new Map(others.map((field) => [field.name, field]));
  return fields.filter(
    ({ name, type, text }) => byName.get(name)?.type !== type || byName.get(name)?.text !== text,
  );
}

function named(fields: readonly DocumentField[], name: string): DocumentField | undefined {
  return fields.find((field) => field.name === name);
}

function Limits({ hasShape }: { readonly hasShape: boolean }): JSX.Element {
  return (
    <p class="dim">
      {!hasShape
        ? "The dashboard does not know your application's schema, so it does not validate these values."
        : 'The dashboard checks only the names, kinds and enum values of fields.'}{' '}
      It does not run <code>derive</code>, so correct derived fields too.
    </p>
  );
}

function Override({
  isSet,
  onChange,
}: {
  readonly isSet: boolean;
  readonly onChange: () => void;
}): JSX.Element {
  return (
    <label>
      <input type="checkbox" checked={isSet} onChange={onChange} /> Ignore the schema
    </label>
  );
}

function Issues({ issues }: { readonly issues: readonly ShapeIssue[] }): JSX.Element {
  return (
    <div class="issues" role="status">
      {issues.map(({ isError, message }) => (
        <p key={message} class={isError ? 'sick' : 'warning'}>
          {message}
        </p>
      ))}
    </div>
  );
}

function textOf(fields: readonly DocumentField[]): string {
  return fields.map((field) => `${field.name}: ${fieldJson(field)}\n`).join('');
}

interface FieldProps {
  readonly field: DocumentField;
  /** Whether this is the key field, which cannot change. */
  readonly isKey: boolean;
  readonly issues: readonly ShapeIssue[];
  /** Gets the changed field, or nothing if the viewer removes it. */
  readonly onChange: (...changed: readonly DocumentField[]) => void;
}

function Field({ field, isKey, issues, onChange }: FieldProps): JSX.Element {
  const { name, type, text } = field;
  const lines = Math.max(text.split('\n').length, Math.ceil(text.length / LINE_LENGTH));
  // Choose between a text area and an input only once. Switching while the viewer types would lose the focus.
  const [isLong] = useState(lines > 1);
  const input = {
    'aria-label': `Value of ${name}`,
    'aria-invalid': issues.some(({ isError }) => isError),
    value: text,
    readOnly: isKey,
    spellcheck: false,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onChange({ ...field, text: currentTarget.value }),
  };
  return (
    <div class="field">
      <span>{name}</span>
      {isLong || text.includes('\n') ? (
        <textarea rows={Math.min(ROWS_MAX, lines)} {...input} />
      ) : (
        <input {...input} />
      )}
      <select
        aria-label={`Type of ${name}`}
        value={type}
        disabled={isKey}
        onChange={({ currentTarget }) => onChange({ ...field, type: currentTarget.value as typeof type })}
      >
        {FIELD_TYPES.map((each) => (
          <option key={each}>{each}</option>
        ))}
      </select>
      {!isKey && (
        <button type="button" class="small" aria-label={`Remove ${name}`} onClick={() => onChange()}>
          Remove
        </button>
      )}
      <Issues issues={issues} />
    </div>
  );
}
