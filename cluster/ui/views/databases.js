// The view Databases: those that the user's token covers. Selecting one loads the page afresh for it.

import { h } from "../lib/dom.js";
import { bytes, compact, count, label, messageOf, plural } from "../lib/format.js";
import { badge, bar, callout, card, empty, numeric, segments, table } from "../lib/widgets.js";
import { DATABASE } from "../model/connection.js";
import { colorOf, shardCards } from "./shards.js";

/** @import { App } from "../main.js" */
/** @import { Database, Shard } from "../types.js" */

const SHOWN_MAX = 200;
/** The list may have thousands of entries. */
const LIST_EVERY_MS = 3000;
/** The orders of the list: the highest weight first. @type {Record<string, (database: Database) => number>} */
const WEIGHTS = { Name: () => 0, Size: (one) => one.bytes, Load: ({ load }) => load.statements + load.changes };
/** The columns with bars. @type {{name: string, of: (database: Database) => number, format: typeof bytes}[]} */
const MEASURES = [
  { name: "Size", of: (one) => one.bytes, format: bytes },
  { name: "Statements/s", of: ({ load }) => load.statements, format: compact },
  { name: "Changes/s", of: ({ load }) => load.changes, format: compact },
];

export class DatabasesView {
  /** @type {Database[] | null} */
  #all = null;
  /** @type {Shard[]} */
  #shards = [];
  /** Undefined without shards. @type {string[] | undefined} */
  #silent;
  #order = "Name";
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
      const { databases, silent_shards } = await this.app.connection.databases();
      this.#shards = silent_shards ? await this.app.connection.shards() : [];
      // The copy that a move leaves behind is shown only if its successor is not.
      const owned = new Set(databases.filter(({ state }) => state !== "moved").map(({ id }) => id));
      this.#all = databases.filter(({ id, state }) => state !== "moved" || !owned.has(id));
      [this.#silent, this.#error] = [silent_shards, ""];
    } catch (error) {
      this.#error = messageOf(error);
    }
    this.#nextMs = Date.now() + LIST_EVERY_MS;
    this.app.redraw();
  }

  render() {
    const all = this.#all ?? [];
    const [filter, weight] = [this.#filter.toLowerCase(), WEIGHTS[this.#order]];
    const matching = all.filter(({ name, shard }) => name.includes(filter) || shard === filter);
    const urgency = (/** @type {Database} */ one) => Number(Boolean(one.fault ?? one.progress?.problem));
    matching.sort((a, b) => urgency(b) - urgency(a) || weight(b) - weight(a));
    const highest = MEASURES.map(({ of }) => all.reduce((most, one) => Math.max(most, of(one)), 1));
    const rows = matching.slice(0, SHOWN_MAX).map((one) => row(one, highest, this.#shards));
    const sort = (/** @type {string} */ order) => {
      this.#order = order;
      this.app.redraw();
    };
    const oninput = (/** @type {Event} */ event) => {
      this.#filter = /** @type {HTMLInputElement} */ (event.target).value;
      this.app.redraw();
    };
    const field = { type: "search", "aria-label": "Filter databases", placeholder: "Filter", initial: this.#filter };
    const place = this.#silent ? ["Shard", "State"] : [`On ${this.app.connection.session?.node}`];
    const heads = ["Name", ...place, ...[...MEASURES.map(({ name }) => name), "Limit", "Position"].map(numeric)];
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
      ...(this.#silent ?? []).map((name) =>
        callout("bad", `Shard ${name} does not answer`, h("p", null, "Its databases are not listed.")),
      ),
      this.#shards.length > 0 && shardCards(this.#shards, !this.app.connection.lacksAdmin),
      h(
        "p.muted",
        null,
        `The other views show the database ${DATABASE ?? "default"}. `,
        DATABASE && h("a", { href: "./#data" }, "Select default"),
      ),
      this.#all &&
        card(
          plural(all.length, "named database"),
          [segments("Sort by", Object.keys(WEIGHTS), this.#order, sort), h("input", { ...field, oninput })],
          matching.length > 0 && table("Databases", heads, rows),
          matching.length === 0 && empty(all.length ? "No name matches." : "Create one with tidegate db create."),
          matching.length > SHOWN_MAX && empty("Filter to see the others."),
        ),
    ];
  }
}

/**
 * @param {Database} database
 * @param {number[]} highest Of each measure.
 * @param {Shard[]} shards
 */
function row(database, highest, shards) {
  const { id, name, state, open, fault, size_limit, position, shard, travel, progress } = database;
  const isLive = state === "live";
  const [kind, detail] = Object.entries(fault ?? {})[0] ?? [];
  const faultWord = detail?.startsWith("damaged: ") ? "damaged" : kind;
  const word = faultWord ?? (!isLive ? state : open ? "open" : "closed");
  const mark =
    isLive && travel?.to && !fault
      ? badge(progress?.problem ? "warn" : "info", `Moving to ${travel.to}`)
      : badge(fault ? "bad" : word === "open" ? "good" : "plain", label(word));
  const step = progress?.problem ? `Held up: ${progress.problem}` : progress?.step;
  const link = {
    href: `?${new URLSearchParams({ database: name })}#data`,
    "aria-current": name === DATABASE && "true",
  };
  return h(
    "tr",
    { key: `${id} ${shard}` },
    h("th", { scope: "row" }, isLive ? h("a", link, name) : name),
    shard && h(`td.swatch.${colorOf(shards, shard)}`, null, shard),
    h("td", null, mark, step && h("small.step", null, step)),
    MEASURES.map(({ name, of, format }, at) =>
      h("td.number.measure", null, format(of(database)), bar(of(database) / highest[at], name, "info")),
    ),
    h("td.number", null, size_limit === null ? "–" : bytes(size_limit)),
    h("td.number", null, position === null ? "–" : count(position)),
  );
}
