// The view Databases: those that the user's token covers. Selecting one loads the page afresh for it.

import { h } from "../lib/dom.js";
import { bytes, count, label, messageOf, plural } from "../lib/format.js";
import { badge, callout, card, empty, numeric, table } from "../lib/widgets.js";
import { DATABASE } from "../model/connection.js";

/** @import { App } from "../main.js" */
/** @import { Database } from "../types.js" */

const SHOWN_MAX = 200;
/** The list may have thousands of entries. */
const LIST_EVERY_MS = 3000;

export class DatabasesView {
  /** @type {Database[] | null} */
  #all = null;
  #error = "";
  #filter = "";
  #nextMs = 0;

  /** @param {App} app */
  constructor(app) {
    this.app = app;
  }

  async poll() {
    if (Date.now() < this.#nextMs) return;
    this.#nextMs = Infinity;
    try {
      [this.#all, this.#error] = [await this.app.connection.databases(), ""];
    } catch (error) {
      this.#error = messageOf(error);
    }
    this.#nextMs = Date.now() + LIST_EVERY_MS;
    this.app.redraw();
  }

  render() {
    const all = this.#all ?? [];
    const matching = all.filter(({ name }) => name.includes(this.#filter.toLowerCase()));
    matching.sort((a, b) => Number(Boolean(b.fault)) - Number(Boolean(a.fault)));
    const oninput = (/** @type {Event} */ event) => {
      this.#filter = /** @type {HTMLInputElement} */ (event.target).value;
      this.app.redraw();
    };
    const field = { type: "search", "aria-label": "Filter databases", placeholder: "Filter", initial: this.#filter };
    const heads = ["Name", `On ${this.app.connection.session?.node}`, ...["Size", "Limit", "Position"].map(numeric)];
    const replicas = this.app.members.flatMap(
      ({ role, report }) => (role === "primary" && report?.status.replicas) || [],
    );
    return [
      this.#error && callout("bad", "The databases could not be listed", h("p", null, this.#error)),
      ...replicas.map(
        ({ node, databases }) =>
          databases?.faulty &&
          callout("bad", `${databases.faulty} is not proven equal on ${node}`, h("p.detail", null, databases.detail)),
      ),
      h(
        "p.muted",
        null,
        `The other views show the database ${DATABASE ?? "default"}. `,
        DATABASE && h("a", { href: "./#data" }, "Select default"),
      ),
      this.#all &&
        card(
          plural(all.length, "named database"),
          h("input", { ...field, oninput }),
          matching.length > 0 && table("Databases", heads, matching.slice(0, SHOWN_MAX).map(row)),
          matching.length === 0 && empty(all.length ? "No name matches." : "Create one with tidegate db create."),
          matching.length > SHOWN_MAX && empty("Filter to see the others."),
        ),
    ];
  }
}

/** @param {Database} database */
function row({ id, name, state, open, fault, bytes: size, size_limit, position }) {
  const isLive = state === "live";
  const word = Object.keys(fault ?? {})[0] ?? (!isLive ? state : open ? "open" : "closed");
  const link = {
    href: `?${new URLSearchParams({ database: name })}#data`,
    "aria-current": name === DATABASE && "true",
  };
  return h(
    "tr",
    { key: id },
    h("th", { scope: "row" }, isLive ? h("a", link, name) : name),
    h("td", null, badge(fault ? "bad" : word === "open" ? "good" : "plain", label(word))),
    h("td.number", null, bytes(size)),
    h("td.number", null, size_limit === null ? "–" : bytes(size_limit)),
    h("td.number", null, position === null ? "–" : count(position)),
  );
}
