// One table or view: its rows by page, and its schema.

import { announce } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { count, messageOf, plural } from "../lib/format.js";
import { badge, button, callout, card, empty, icon, segments, table } from "../lib/widgets.js";
import { TableWatch } from "../model/changes.js";
import { definitions, describe, namesOf, readPage } from "../sql/catalog.js";
import { download } from "../sql/csv.js";
import { plain, run } from "../sql/hrana.js";
import { quote } from "../sql/text.js";
import { grid } from "./values.js";

/** @import { Spec } from "../lib/dom.js" */
/** @import { App } from "../main.js" */
/** @import { Entry, Page, Position, Table } from "../sql/catalog.js" */
/** @import { Send } from "../sql/hrana.js" */

export class TableBrowser {
  /** @type {"Rows" | "Schema"} */
  #tab = "Rows";
  /** @type {{table: Table, position: Position, page: Page, rows: Spec, schema: Spec} | null} */
  #shown = null;
  #error = "";
  #total = "";
  #requests = 0;
  /** The page that was asked for last. @type {Position} */
  #position = {};

  /**
   * @param {App} app
   * @param {Send} send
   * @param {Entry} entry
   */
  constructor(app, send, entry) {
    this.app = app;
    this.send = send;
    this.entry = entry;
    // Reading a view again can take any time, so only tables update by themselves.
    this.watch = entry.isView ? null : new TableWatch(app.connection, entry.name, () => this.#read());
    this.watch?.poll();
    void this.#go({});
  }

  render() {
    const tabs = segments("Show", ["Rows", "Schema"], this.#tab, (tab) => {
      this.#tab = tab;
      this.app.redraw();
    });
    const isRows = this.#tab === "Rows";
    const failure = callout(
      "bad",
      "The rows could not be read",
      h("p", null, this.#error),
      button("Try again", () => this.#go({})),
    );
    return card(
      this.entry.name,
      tabs,
      this.#error && h(".card-body", { role: "alert" }, failure),
      this.#shown ? (isRows ? this.#shown.rows : this.#shown.schema) : !this.#error && empty("Reading…"),
      this.#shown && isRows && this.#pager(this.#shown),
    );
  }

  /** @param {Position} position */
  #go(position) {
    this.#position = position;
    return this.#read();
  }

  async #read() {
    const [request, position] = [++this.#requests, this.#position];
    try {
      const described = await describe(this.send, this.entry);
      const [page, texts] = await Promise.all([
        readPage(this.send, described, position, false),
        definitions(this.send, described.name),
      ]);
      if (request !== this.#requests) return;
      const columns = namesOf(described);
      const rows = h(
        "div",
        // Rows that are read again keep their elements, and with them the focus and the scroll position.
        { key: JSON.stringify(position) },
        page.rows.length ? grid("Rows", columns, page.rows, page.ids) : empty("No rows."),
      );
      [this.#shown, this.#error] = [{ table: described, position, page, rows, schema: schema(described, texts) }, ""];
    } catch (error) {
      if (request === this.#requests) this.#error = messageOf(error);
    }
    this.app.redraw();
  }

  /** @param {{table: Table, position: Position, page: Page}} shown */
  #pager({ table, position, page }) {
    const move = (/** @type {string} */ name, /** @type {Position | null} */ to) =>
      button(name, () => to && this.#go(to), { unavailable: !to && "There is no such page." });
    const save = () =>
      announce("The download failed", async () => {
        const { rows } = await readPage(this.send, table, position, true);
        download(table.name, { columns: namesOf(table), rows });
        return `Downloaded ${plural(rows.length, "row")}`;
      });
    return h(
      ".card-foot",
      null,
      h(
        ".row.grow",
        null,
        button([icon("download"), "Page as CSV"], save),
        button("Count rows", () => this.#count()),
        h("span.muted", { role: "status" }, this.#total),
      ),
      h(
        ".row",
        null,
        move("First", page.previous && {}),
        move("Previous", page.previous),
        move("Next", page.next),
        table.rowid && move("Last", page.next && { last: true }),
      ),
    );
  }

  /** Only on request: it reads the whole table. */
  async #count() {
    this.#total = "Counting…";
    this.app.redraw();
    const counted = run(this.send, `SELECT count(*) FROM ${quote(this.entry.name)}`);
    this.#total = await counted.then(({ rows }) => `${count(BigInt(plain(rows[0][0])))} in all`, messageOf);
    this.app.redraw();
  }
}

/**
 * @param {Table} described
 * @param {string[]} texts
 */
function schema({ columns }, texts) {
  const rows = columns.map(({ name, type, isKey, isRequired, fallback }) =>
    h(
      "tr",
      null,
      h("th", { scope: "row" }, name),
      h("td", null, h("code", null, type)),
      h("td", null, h(".row", null, isKey && badge("info", "Primary key"), isRequired && badge("plain", "Not null"))),
      h("td", null, fallback && h("code", null, fallback)),
    ),
  );
  const statements = h(".card-body", null, h("pre", null, texts.join("\n\n")));
  return h("div", { key: "schema" }, table("Columns", ["Column", "Type", "Constraints", "Default"], rows), statements);
}
