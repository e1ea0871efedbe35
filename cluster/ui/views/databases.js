// The view Databases: those that the user's token covers. Selecting one loads the page afresh for it.

import { h } from "../lib/dom.js";
import { bytes, compact, count, label, messageOf, plural } from "../lib/format.js";
import { badge, bar, button, callout, card, empty, numeric, segments, table } from "../lib/widgets.js";
import { DATABASE } from "../model/connection.js";
import { colorOf, shardCards } from "./shards.js";

/** @import { App } from "../main.js" */
/** @import { Child } from "../lib/dom.js" */
/** @import { Database as Listed, Shard, Usage } from "../types.js" */
/** @typedef {Listed & {usage?: Usage}} Database */
/** @typedef {{name: string, of: (database: Database) => number, format: typeof bytes}} Measure */

const SHOWN_MAX = 200;
/** The list may have thousands of entries. */
const LIST_EVERY_MS = 3000;
/** The orders of the list: the highest weight first. @type {Record<string, (database: Database) => number>} */
const WEIGHTS = {
  Name: () => 0,
  Size: (one) => one.bytes,
  Load: ({ load }) => load.statements + load.changes,
  Usage: ({ usage }) => (usage ? usage.rows_scanned + usage.rows_written : 0),
};
/** The columns with bars. @type {Measure[]} */
const MEASURES = [
  { name: "Size", of: (one) => one.bytes, format: bytes },
  { name: "Statements/s", of: ({ load }) => load.statements, format: compact },
  { name: "Changes/s", of: ({ load }) => load.changes, format: compact },
];
/** These columns replace the rates while the list is sorted by usage. @type {Measure[]} */
const TOTALS = [
  MEASURES[0],
  { name: "Requests", of: ({ usage }) => usage?.requests ?? 0, format: compact },
  { name: "Rows scanned", of: ({ usage }) => usage?.rows_scanned ?? 0, format: compact },
  { name: "Rows written", of: ({ usage }) => usage?.rows_written ?? 0, format: compact },
  { name: "Returned", of: ({ usage }) => usage?.bytes_returned ?? 0, format: bytes },
];
/** A tenant can write the record of its migrations, so long names are cut. */
const FILE_NAME_MAX = 40;

export class DatabasesView {
  /** @type {Database[] | null} */
  #all = null;
  /** @type {Shard[]} */
  #shards = [];
  /** Undefined without shards. @type {string[] | undefined} */
  #silent;
  /** The list shows the copies of this node. */
  #answerer = "";
  #order = "Name";
  #error = "";
  #filter = "";
  #nextMs = 0;
  /** The list has totals. */
  #hasUsage = false;
  #usageProblem = "";
  /** What was read of each database's migrations, by id. @type {Map<string, {text: string, detail?: string}>} */
  #migrations = new Map();

  /** @param {App} app */
  constructor(app) {
    this.app = app;
  }

  async poll() {
    if (Date.now() < this.#nextMs) return;
    this.#nextMs = Infinity;
    try {
      const { databases, silent_shards, answerer } = await this.app.connection.databases();
      this.#shards = silent_shards ? await this.app.connection.shards() : [];
      // The copy that a move leaves behind is shown only if its successor is not.
      const owned = new Set(databases.filter(({ state }) => state !== "moved").map(({ id }) => id));
      const totals = this.#order === "Usage" ? await this.#totals() : null;
      this.#all = databases
        .filter(({ id, state }) => state !== "moved" || !owned.has(id))
        .map((one) => ({ ...one, usage: one.state === "live" ? totals?.get(one.name) : undefined }));
      this.#hasUsage = totals !== null;
      [this.#silent, this.#answerer, this.#error] = [silent_shards, answerer, ""];
    } catch (error) {
      this.#error = messageOf(error);
    }
    this.#nextMs = Date.now() + LIST_EVERY_MS;
    this.app.redraw();
  }

  async #totals() {
    try {
      const { databases, complete } = await this.app.connection.usage();
      this.#usageProblem = complete ? "" : "A node does not answer, so totals may be too low.";
      return new Map(databases.map((one) => [one.name, one]));
    } catch (error) {
      this.#usageProblem = messageOf(error);
      return null;
    }
  }

  /** Reading opens the database, so the user must ask for it. @param {Database} database */
  async #readMigration({ id, name }) {
    try {
      const last = (await this.app.connection.migrations(name)).files.at(-1);
      const detail = last && last.state !== "applied" ? "Not finished" : undefined;
      this.#migrations.set(id, { text: last?.name.slice(0, FILE_NAME_MAX) ?? "None", detail });
    } catch (error) {
      this.#migrations.set(id, { text: "Retry", detail: messageOf(error) });
    }
    this.app.redraw();
  }

  /** @param {Database} database */
  #migrationCell(database) {
    if (database.state !== "live" || database.access === "none") return h("td");
    const { text = "Show", detail } = this.#migrations.get(database.id) ?? {};
    const options = { kind: "quiet", name: `Migration of ${database.name}: ${text}` };
    const read = button(text, () => this.#readMigration(database), options);
    return h("td", null, read, detail && h("small.step", null, detail));
  }

  render() {
    const measures = this.#order === "Usage" && this.#hasUsage ? TOTALS : MEASURES;
    const all = this.#all ?? [];
    const [filter, weight] = [this.#filter.toLowerCase(), WEIGHTS[this.#order]];
    const matching = all.filter(({ name, shard }) => name.includes(filter) || shard === filter);
    const urgency = (/** @type {Database} */ one) => Number(Boolean(one.fault ?? one.progress?.problem));
    matching.sort((a, b) => urgency(b) - urgency(a) || weight(b) - weight(a));
    const highest = measures.map(({ of }) => all.reduce((most, one) => Math.max(most, of(one)), 1));
    const shown = matching.slice(0, SHOWN_MAX);
    const rows = shown.map((one) => row(one, measures, highest, this.#shards, this.#migrationCell(one)));
    const sort = (/** @type {string} */ order) => {
      this.#order = order;
      if (order === "Usage" && this.#nextMs < Infinity) this.#nextMs = 0;
      void this.poll();
      this.app.redraw();
    };
    const oninput = (/** @type {Event} */ event) => {
      this.#filter = /** @type {HTMLInputElement} */ (event.target).value;
      this.app.redraw();
    };
    const field = { type: "search", "aria-label": "Filter databases", placeholder: "Filter", initial: this.#filter };
    const place = this.#silent ? ["Shard", "State"] : [`On ${this.#answerer}`];
    const numbers = [...measures.map(({ name }) => name), ...(measures === TOTALS ? [] : ["Limit", "Position"])];
    const heads = ["Name", ...place, "Access", "Migration", ...numbers.map(numeric)];
    const replicas = this.app.members.flatMap(
      ({ role, report }) => (role === "primary" && report?.status.replicas) || [],
    );
    return [
      this.#error && callout("bad", "The databases could not be listed", h("p", null, this.#error)),
      this.#order === "Usage" &&
        this.#usageProblem &&
        callout("warn", "The usage is incomplete", h("p", null, this.#usageProblem)),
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
 * @param {Measure[]} measures
 * @param {number[]} highest Of each measure.
 * @param {Shard[]} shards
 * @param {Child} migration
 */
function row(database, measures, highest, shards, migration) {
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
    h("td", null, isLive && accessOf(database)),
    migration,
    measures.map(({ name, of, format }, at) =>
      h("td.number.measure", null, format(of(database)), bar(of(database) / highest[at], name, "info")),
    ),
    measures !== TOTALS && h("td.number", null, size_limit === null ? "–" : bytes(size_limit)),
    measures !== TOTALS && h("td.number", null, position === null ? "–" : count(position)),
  );
}

/** @param {Database} database */
function accessOf({ access }) {
  if (access === "none") return badge("bad", "Suspended");
  return access === "read_only" ? badge("warn", "Read-only") : h("span.muted", null, "Full");
}
