// The queries that list tables and read their rows.

import { plain, run } from "./hrana.js";
import { fold, quote } from "./text.js";

/** @import { Send } from "./hrana.js" */
/** @import { Value } from "../types.js" */

/**
 * @typedef {{name: string, isView: boolean}} Entry
 * @typedef {{name: string, type: string, isRequired: boolean, fallback: string, isKey: boolean}} Column
 * @typedef {Entry & {columns: Column[], rowid: string | undefined}} Table `rowid` is a name for it that no column hides.
 * @typedef {{after?: string, before?: string, last?: boolean, offset?: number}} Position Empty for the first page.
 * @typedef {{rows: Value[][], ids: string[], previous: Position | null, next: Position | null}} Page
 */

export const PAGE_ROWS = 50;
/** Characters of a text, or bytes of a blob, that are fetched for display. */
export const VALUE_MAX = 2000;

/** @type {(value: string) => Value} */
const text = (value) => ({ type: "text", value });
/** @type {(value: string) => Value} */
const integer = (value) => ({ type: "integer", value });

/**
 * @param {Send} send
 * @returns {Promise<Entry[]>}
 */
export async function listTables(send) {
  const { rows } = await run(
    send,
    "SELECT name, type FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'",
  );
  const order = new Intl.Collator("en", { numeric: true });
  const entries = rows.map(([name, type]) => ({ name: plain(name), isView: plain(type) === "view" }));
  return entries.sort((a, b) => order.compare(a.name, b.name));
}

/**
 * @param {Send} send
 * @param {Entry} entry
 * @returns {Promise<Table>}
 */
export async function describe(send, entry) {
  const { rows } = await run(send, "SELECT * FROM pragma_table_xinfo(?) WHERE hidden <> 1", text(entry.name));
  if (rows.length === 0) throw new Error(`There is no table ${entry.name}.`);
  const columns = rows.map((row) => {
    const [, name, type, required, fallback, key] = row.map(plain);
    return { name, type, isRequired: required === "1", fallback, isKey: key !== "0" };
  });
  const isFree = (/** @type {string} */ alias) => !entry.isView && !columns.some(({ name }) => fold(name) === alias);
  // A WITHOUT ROWID table has only the first of these names.
  return { ...entry, columns, rowid: ["_rowid_", "rowid", "oid"].find(isFree) };
}

/**
 * The statements that created a table, its indexes and its triggers.
 * @param {Send} send
 * @param {string} name
 */
export async function definitions(send, name) {
  const sql = "SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND sql IS NOT NULL";
  return (await run(send, sql, text(name))).rows.map(([definition]) => `${plain(definition)};`);
}

/**
 * A page of a table starts at a rowid, so the last one of ten million rows costs as little as the first. A view has
 * no rowid, and goes by OFFSET.
 * @param {Send} send
 * @param {Table} table
 * @param {Position} position
 * @param {boolean} isWhole Long values are not cut.
 * @returns {Promise<Page>}
 */
export async function readPage(send, table, { after, before, last, offset = 0 }, isWhole) {
  const { rowid } = table;
  if (!rowid) {
    // By position: the name that is listed for a computed column of a view may not select it.
    const names = table.columns.map((_, at) => `c${at}`);
    const page = quote(`page of ${table.name}`);
    const inner = `SELECT * FROM ${quote(table.name)} LIMIT ${PAGE_ROWS + 1} OFFSET ${offset}`;
    const { rows } = await run(
      send,
      `WITH ${page} (${names}) AS (${inner}) SELECT ${selectList(names, isWhole)} FROM ${page}`,
    );
    return {
      rows: rows.slice(0, PAGE_ROWS),
      ids: rows.slice(0, PAGE_ROWS).map((_, at) => String(offset + at + 1)),
      previous: offset > 0 ? { offset: offset - PAGE_ROWS } : null,
      next: rows.length > PAGE_ROWS ? { offset: offset + PAGE_ROWS } : null,
    };
  }
  const from = `${selectList(namesOf(table), isWhole)} FROM ${quote(table.name)}`;
  const isBackward = Boolean(before ?? last);
  const bound = after ?? before;
  const where = bound ? ` WHERE ${rowid} ${isBackward ? "<" : ">"} ?` : "";
  const sql = `SELECT ${rowid}, ${from}${where} ORDER BY ${rowid}${isBackward ? " DESC" : ""} LIMIT ${PAGE_ROWS + 1}`;
  const found = (await run(send, sql, ...(bound ? [integer(bound)] : []))).rows;
  const rows = found.slice(0, PAGE_ROWS);
  if (isBackward) rows.reverse();
  const ids = rows.map(([id]) => plain(id));
  const [hasMore, hasCome] = [found.length > PAGE_ROWS, Boolean(bound)];
  return {
    rows: rows.map((row) => row.slice(1)),
    ids,
    previous: (isBackward ? hasMore : hasCome) ? { before: ids[0] } : null,
    next: (isBackward ? hasCome : hasMore) ? { after: ids.at(-1) } : null,
  };
}

/**
 * One row by column, or null if there is none.
 * @param {Send} send
 * @param {Table} table
 * @param {string} id
 */
export async function readRow(send, table, id) {
  if (!table.rowid) throw new Error(`The columns of ${table.name} hide its rowid.`);
  const sql = `SELECT ${selectList(namesOf(table), false)} FROM ${quote(table.name)} WHERE ${table.rowid} = ?`;
  const [row] = (await run(send, sql, integer(id))).rows;
  return row ? new Map(table.columns.map(({ name }, at) => [name, row[at]])) : null;
}

/** @param {Table} table */
export const namesOf = ({ columns }) => columns.map(({ name }) => name);

/**
 * A value that is cut is one longer than VALUE_MAX, which tells that it was.
 * @param {string[]} names
 * @param {boolean} isWhole
 */
function selectList(names, isWhole) {
  const cut = (/** @type {string} */ name) =>
    `iif(length(${name}) > ${VALUE_MAX}, substr(${name}, 1, ${VALUE_MAX + 1}), ${name})`;
  return names.map((name) => (isWhole ? quote(name) : cut(quote(name)))).join(", ");
}
