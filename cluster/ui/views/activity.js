// The view Activity: one node's running statements and its statement statistics, and the operations.

import { announce, ask } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { count, duration, label, messageOf, plural } from "../lib/format.js";
import { badge, bar, button, callout, card, empty, numeric, segments, table } from "../lib/widgets.js";
import { primaryOf } from "../model/members.js";
import { LONG_WAIT_MS } from "../model/problems.js";
import { operations } from "./operations.js";

/** @import { Tone } from "../lib/widgets.js" */
/** @import { App } from "../main.js" */
/** @import { Activity, Blocker, ClientSession, Shape, Statistics } from "../types.js" */

const SHAPES_SHOWN = 50;
/** The statistics are fetched with every so many polls: they cost more, and rows that jump cannot be read. */
const STATISTICS_EVERY = 3;
const SESSIONS_SHOWN = 100;
/** The columns of the statistics, by what the server calls their order. */
const ORDERS = {
  calls: "Calls",
  total: "Total",
  mean: "Mean",
  p99: "p99",
  rows: "Rows",
  scanned: "Scanned per row",
  errors: "Errors",
};

export class ActivityView {
  /** The primary until another node is chosen. @type {string | null} */
  #chosen = null;
  #sort = "total";
  #polls = 0;
  /** @type {{node: string, activity: Activity | Error, statistics: Statistics | Error} | null} */
  #heard = null;
  /** @type {string | null} */
  #asking = null;

  /** @param {App} app */
  constructor(app) {
    this.app = app;
  }

  get #nodes() {
    return this.app.members.filter(({ role }) => role !== "witness").map(({ name }) => name);
  }

  get #node() {
    const nodes = this.#nodes;
    return nodes.find((name) => name === this.#chosen) ?? primaryOf(this.app.members)?.name ?? nodes[0];
  }

  /** @param {boolean} [isChanged] The user has done something that the statistics should show at once. */
  async poll(isChanged = false) {
    const { connection, redraw } = this.app;
    const [node, sort] = [this.#node, this.#sort];
    const question = `${node} ${sort}`;
    if (!node || this.#asking === question) return;
    this.#asking = question;
    const query = (/** @type {string} */ call) => connection.query(node, call).catch((error) => error);
    const isDue = isChanged || this.#heard?.node !== node || ++this.#polls % STATISTICS_EVERY === 0;
    const shapes = () =>
      connection.lacksAdmin ? new Error(connection.lacksAdmin) : query(`statements?sort=${sort}&limit=${SHAPES_SHOWN}`);
    const [activity, statistics] = await Promise.all([query("activity"), isDue ? shapes() : this.#heard?.statistics]);
    if (this.#asking !== question) return;
    [this.#heard, this.#asking] = [{ node, activity, statistics }, null];
    redraw();
  }

  render() {
    const node = this.#node;
    const { activity, statistics } = this.#heard?.node === node ? this.#heard : { activity: null, statistics: null };
    const choice = segments("Node", this.#nodes, node, (name) => {
      this.#chosen = name;
      this.app.redraw();
      return this.poll();
    });
    const instead = (/** @type {Error | null} */ error) => empty(error ? messageOf(error) : "Asking…");
    const hasShapes = statistics && !(statistics instanceof Error);
    return [
      card(
        "Running now",
        choice,
        activity && !(activity instanceof Error) ? this.#sessions(activity) : instead(activity),
      ),
      card(
        "Statement statistics",
        hasShapes && [
          h("span.muted", null, `${node}, last ${duration(statistics.since_ms / 1000)}`),
          button("Reset…", () => this.#reset(node)),
        ],
        hasShapes ? this.#shapes(statistics) : instead(statistics),
      ),
      operations(this.app),
    ];
  }

  /** @param {Activity} activity */
  #sessions({ node, sessions, write_lock, blocker, sees_all, omitted }) {
    const busy = sessions.filter(({ state }) => state !== "idle");
    const rows = busy.slice(0, SESSIONS_SHOWN).map((session) => this.#session(node, session));
    const heads = [
      "Session",
      "State",
      numeric("Age"),
      "Statement",
      h("th", { scope: "col" }, h("span.unseen", null, "Actions")),
    ];
    const more = busy.length - rows.length + omitted;
    const notes = [
      more > 0 && `${count(more)} more are not shown.`,
      busy.length < sessions.length && `${plural(sessions.length - busy.length, "idle connection")}.`,
      !sees_all && "Your token sees only its own sessions.",
    ].filter(Boolean);
    return [
      blocker && blocker.longest_ms >= LONG_WAIT_MS && h(".card-body", null, blockage(blocker, write_lock)),
      rows.length > 0
        ? h(".sessions", null, table("Running statements", heads, rows))
        : empty("No statement is running, and no transaction is open."),
      notes.length > 0 && h("p.card-foot.muted", null, notes.join(" ")),
    ];
  }

  /**
   * @param {string} node
   * @param {ClientSession} session
   */
  #session(node, session) {
    const { id, state, blocked_by, waits_for, write_lock_ms, statement_ms, transaction_ms, idle_ms } = session;
    /** @type {Tone} */
    const tone = state.startsWith("waiting") || state.startsWith("idle") ? "warn" : "info";
    const relation =
      blocked_by !== null ? `blocked by ${blocked_by}` : write_lock_ms !== null && "holds the write lock";
    const age = statement_ms ?? transaction_ms ?? idle_ms;
    return h(
      "tr",
      { key: `${node} ${id}` },
      h("th", { scope: "row" }, String(id), h("small", null, clientOf(session))),
      h(
        "td",
        null,
        badge(tone, session.killed ? "Being killed" : label(state)),
        relation && h("small", null, relation),
        waits_for && h("small", null, `on ${waits_for}`),
      ),
      h(
        "td.number",
        null,
        age !== null && duration(age / 1000),
        statement_ms !== null &&
          transaction_ms !== null &&
          h("small", null, `transaction ${duration(transaction_ms / 1000)}`),
      ),
      h("td.statement", null, h("code", null, textOf(session))),
      h(
        "td.number",
        null,
        button("Kill…", () => this.#kill(node, session), { name: `Kill session ${id}` }),
      ),
    );
  }

  /** @param {Statistics} statistics */
  #shapes({ statements }) {
    if (statements.length === 0) return empty("No statement has run yet.");
    const longest = Math.max(...statements.map(({ total_ms }) => total_ms));
    const heads = Object.entries(ORDERS).map(([sort, name]) => {
      const order = () => {
        this.#sort = sort;
        void this.poll(true);
      };
      return h(
        "th.number",
        { scope: "col", "aria-sort": sort === this.#sort && "descending" },
        h("button", { onclick: order }, name),
      );
    });
    const row = (/** @type {Shape} */ totals) => {
      const { id, source, shape, calls, total_ms, mean_ms, p99_ms, rows, errors } = totals;
      const scanned = Math.floor((totals.rows_scanned ?? 0) / Math.max(rows, calls, 1));
      const times = [total_ms, mean_ms, p99_ms].map((ms) => duration(ms / 1000));
      return h(
        "tr",
        { key: `${id} ${source}` },
        h(
          "td.statement",
          null,
          h("code", { title: shape }, shape),
          bar(total_ms / (longest || 1), "Share of the longest total time", "info"),
        ),
        h("td.muted", null, source),
        [count(calls), ...times, count(rows), count(scanned), count(errors)].map((text) => h("td.number", null, text)),
      );
    };
    const all = table("Statement statistics", ["Statement", "Source", ...heads], statements.map(row));
    return h(".limited.shapes", null, all);
  }

  /**
   * A session with a transaction or locks is ended whole: stopping its statement would leave its locks held.
   * @param {string} node
   * @param {ClientSession} session
   */
  async #kill(node, session) {
    const { id, statement, transaction_ms, session_locks } = session;
    const scope = transaction_ms === null && !session_locks ? "statement" : "session";
    const ends = transaction_ms === null ? "Its locks are released" : "Its transaction is rolled back";
    const cost =
      scope === "session" ? `${ends}, and its session is closed.` : "The statement stops, and its changes are undone.";
    const body = [
      h("pre", null, textOf(session)),
      h("p", null, `${cost} Its client (${clientOf(session)}) gets an error.`),
    ];
    if (!(await ask(`Kill session ${id} on ${node}?`, body, "Kill"))) return;
    await this.#command("The kill failed", node, "kill", { id, scope, statement });
  }

  /** @param {string} node */
  async #reset(node) {
    const cost = h("p", null, "The figures start from zero, for everyone who reads them.");
    if (await ask(`Reset the statistics of ${node}?`, [cost], "Reset"))
      await this.#command("The reset failed", node, "reset-statements", {});
  }

  /**
   * @param {string} failure
   * @param {string} node
   * @param {string} call
   * @param {object} body
   */
  async #command(failure, node, call, body) {
    await announce(failure, async () => (await this.app.connection.command(node, call, body)).message);
    await this.poll(true);
  }
}

/** @param {ClientSession} session */
const clientOf = ({ token, client, protocol, via }) =>
  [token, client, protocol, via && `via ${via}`].filter(Boolean).join(" · ");

/** @param {ClientSession} session */
const textOf = ({ text, truncated }) => `${text ?? ""}${truncated ? "…" : ""}`;

/**
 * @param {Blocker} blocker
 * @param {Activity["write_lock"]} lock
 */
function blockage({ session, waiting, longest_ms }, lock) {
  const held = lock?.session === session && duration(lock.held_ms / 1000);
  const title = `Session ${session} ${held ? `has held the write lock for ${held}` : "holds a lock"}`;
  const waits = `${plural(waiting, "session")} ${waiting === 1 ? "is" : "are"} waiting for it.`;
  return callout("warn", title, h("p", null, `${waits} The longest wait is ${duration(longest_ms / 1000)}.`));
}
