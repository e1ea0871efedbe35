// The view Data: the list of tables beside one table or the SQL console.

import { h } from "../lib/dom.js";
import { messageOf, plural } from "../lib/format.js";
import { callout, empty, icon } from "../lib/widgets.js";
import { listTables } from "../sql/catalog.js";
import { SqlConsole } from "./console.js";
import { TableBrowser } from "./table.js";

/** @import { App } from "../main.js" */
/** @import { Entry } from "../sql/catalog.js" */

const LISTED_MAX = 1000;

export class DataView {
  /** @type {Entry[] | null} */
  #entries = null;
  #error = "";
  #filter = "";
  /** Null while the console is shown. @type {TableBrowser | null} */
  #browser = null;
  /** @type {string | null} */
  #wanted = null;

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    this.console = new SqlConsole(app, this.#send, () => this.#list());
  }

  /** A witness has no rows, so a page that talks to one reads from a node that has. @param {object} body */
  #send = (body) => {
    const { connection, members } = this.app;
    const isWitness = members.some(({ name, role }) => name === connection.session?.node && role === "witness");
    const ready = members.filter(({ role, report }) => role !== "witness" && report?.status.ready);
    const other = ready.find(({ role }) => role === "primary") ?? ready[0];
    return isWitness && other ? connection.query(other.name, "read", body) : connection.post("/v2/pipeline", body);
  };

  /** @param {URLSearchParams} place */
  open(place) {
    this.#wanted = place.get("table");
    this.#browser?.watch?.close();
    this.#browser = null;
    this.#choose();
    void this.#list();
  }

  poll() {
    if (this.#error) void this.#list();
    this.#browser?.watch?.poll();
  }

  async #list() {
    try {
      [this.#entries, this.#error] = [await listTables(this.#send), ""];
      this.#choose();
    } catch (error) {
      this.#error = messageOf(error);
    }
    this.app.redraw();
  }

  #choose() {
    if (this.#wanted === null || this.#browser || !this.#entries) return;
    const entry = this.#entries.find(({ name }) => name === this.#wanted) ?? { name: this.#wanted, isView: false };
    this.#browser = new TableBrowser(this.app, this.#send, entry);
  }

  render() {
    const content = this.#wanted === null ? this.console.render() : this.#browser?.render();
    return [
      this.#error && callout("bad", "The tables could not be listed", h("p", null, this.#error)),
      h(".data", null, this.#sidebar(), h(".stack", { key: `table ${this.#wanted}` }, content)),
    ];
  }

  #sidebar() {
    const all = this.#entries ?? [];
    const matching = all.filter(({ name }) => name.toLowerCase().includes(this.#filter.toLowerCase()));
    const item = (/** @type {Entry} */ { name, isView }) => {
      const props = {
        href: `#data?${new URLSearchParams({ table: name })}`,
        "aria-current": name === this.#wanted && "true",
        title: name,
      };
      return h("li", { key: name }, h("a", props, icon(isView ? "view" : "table"), h("span.name", null, name)));
    };
    const filter = (/** @type {Event} */ event) => {
      this.#filter = /** @type {HTMLInputElement} */ (event.target).value;
      this.app.redraw();
    };
    const field = {
      type: "search",
      "aria-label": "Filter tables",
      placeholder: `Filter ${plural(all.length, "table")}`,
    };
    const toConsole = h(
      "a",
      { href: "#data", "aria-current": this.#wanted === null && "true" },
      icon("console"),
      h("span.name", null, "SQL console"),
    );
    return h(
      "nav.card.tables",
      { "aria-label": "Tables" },
      h(".picker", null, toConsole),
      h("input", { ...field, initial: this.#filter, oninput: filter }),
      h("ul.picker", null, matching.slice(0, LISTED_MAX).map(item)),
      this.#entries && matching.length === 0 && empty(all.length ? "No name matches." : "No tables yet."),
      matching.length > LISTED_MAX && empty("Filter to see the others."),
    );
  }
}
