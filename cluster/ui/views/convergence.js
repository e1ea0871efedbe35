// The view Convergence: runs consistency checks, shows them table by table, and repairs.

import { announce, ask } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { ago, compact, count, messageOf, plural } from "../lib/format.js";
import { badge, bar, button, callout, card, empty, facts, icon } from "../lib/widgets.js";
import { DATABASE } from "../model/connection.js";
import { isProven, replicasOf } from "../model/members.js";
import { listTables } from "../sql/catalog.js";
import { fold } from "../sql/text.js";
import { Differences } from "./differences.js";

/** @import { Tone } from "../lib/widgets.js" */
/** @import { App } from "../main.js" */
/** @import { RequestError } from "../model/connection.js" */
/** @import { Member } from "../model/members.js" */
/** @import { Check } from "../types.js" */

/** While a check runs it is asked for more often. */
const RUNNING_POLL_MS = 250;
const TABLES_SHOWN_MAX = 500;

export class ConvergenceView {
  /** @type {Map<string, Panel>} */
  #panels = new Map();

  /** @param {App} app */
  constructor(app) {
    this.app = app;
  }

  poll() {
    for (const replica of replicasOf(this.app.members)) void this.#panelOf(replica).poll(replica);
  }

  render() {
    const replicas = replicasOf(this.app.members);
    const purpose =
      "A consistency check compares every row of a replica with the primary's at the same position. Writes continue.";
    return [
      h("p.muted", null, purpose),
      replicas.length === 0 && h(".card", null, empty("There is no replica to compare with.")),
      ...replicas.map((replica) => h(".stack", { key: replica.name }, this.#panelOf(replica).render(replica))),
    ];
  }

  /** @param {Member} replica */
  #panelOf({ name }) {
    const panel = this.#panels.get(name) ?? new Panel(this.app);
    this.#panels.set(name, panel);
    return panel;
  }
}

/** One replica. */
class Panel {
  /** @type {Check | null} */
  #check = null;
  /** The replica's tables, for their spelling and for those that the check has not reached. @type {string[]} */
  #names = [];
  #namesOf = -1;
  #error = "";
  #isAsking = false;
  #timer = 0;

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    this.differences = new Differences(app);
  }

  /**
   * @param {Member} replica
   * @param {number} [repeats] Bounded, so that the requests end when the view is left.
   */
  async poll(replica, repeats = 3) {
    // A named database is mostly compared while it is closed, and as a whole.
    if (DATABASE || this.#isAsking || !replica.report) return;
    this.#isAsking = true;
    clearTimeout(this.#timer);
    const { connection, redraw } = this.app;
    try {
      /** @type {Check} */
      const check = await connection.query(replica.name, "check");
      const round = check.ended * 2 + Number(check.running);
      if (round !== this.#namesOf) {
        const entries = await listTables((body) => connection.query(replica.name, "read", body));
        const names = entries.filter(({ isView }) => !isView).map(({ name }) => name);
        // The order in which a check takes them.
        [this.#names, this.#namesOf] = [names.sort((a, b) => (fold(a) < fold(b) ? -1 : 1)), round];
      }
      [this.#check, this.#error] = [check, ""];
      this.differences.show(replica, check);
      if (check.running && repeats > 0)
        this.#timer = setTimeout(() => this.poll(replica, repeats - 1), RUNNING_POLL_MS);
    } catch (error) {
      this.#error = messageOf(error);
    }
    this.#isAsking = false;
    redraw();
  }

  /** @param {Member} replica */
  render(replica) {
    const { name, proof, report } = replica;
    const { lacksAdmin } = this.app.connection;
    const check = report && this.#check;
    const isRunning = check?.running ?? replica.isChecking;
    const differs = proof?.verdict === "diverged";
    const actions = [
      (differs || replica.state === "stalled") &&
        button("Repair…", () => this.#repair(replica), { kind: "danger", unavailable: lacksAdmin }),
      button("Run check", () => this.#start(replica, "converge", `The check of ${name} has started`), {
        kind: "primary",
        unavailable: lacksAdmin || (isRunning && "A check is running."),
      }),
    ];
    const [tone, verdict] = verdictOf(replica, isRunning);
    const isFinal = proof && proof.at_seq > 0;
    const rows = check?.tables.length ? check.tables.reduce((sum, table) => sum + table.rows, 0) : proof?.rows;
    const figures = facts([
      ["Last result", isFinal || proof?.verdict === "equal" ? ago(proof.age_seconds) : "–"],
      ["At position", isFinal ? count(proof.at_seq) : "–"],
      ["Rows compared", rows === undefined ? "–" : count(rows)],
    ]);
    const body = h(
      ".card-body.stack",
      null,
      h(".verdict", null, h(`p.${tone}`, { role: "status" }, icon(tone), verdict), figures),
      proof?.verdict === "inconclusive" && h("p.detail", null, proof.detail),
      (!report || this.#error) &&
        callout("warn", "No details from this node", h("p", null, report ? this.#error : replica.silence)),
      check && this.#tables(name, check),
    );
    return [
      card(`${name} against ${replica.source ?? "its primary"}`, actions, body),
      differs && this.differences.render(replica),
    ];
  }

  /**
   * @param {string} node
   * @param {Check} check
   */
  #tables(node, check) {
    const compared = new Map(check.tables.map((table) => [fold(table.name), table]));
    const all = this.#names.map((name) => {
      const table = compared.get(fold(name));
      const [tone, word] = stateOf(table, check.running);
      return { name, tone, word, rows: table?.rows, isDone: table?.complete };
    });
    const done = all.filter(({ isDone }) => isDone).length + check.tables_omitted;
    const shown = all.sort((a, b) => Number(b.tone === "bad") - Number(a.tone === "bad")).slice(0, TABLES_SHOWN_MAX);
    const items = shown.map(({ name, tone, word, rows }) =>
      h(
        `li.${tone}`,
        { key: name, title: `${name}: ${word}` },
        icon(tone),
        h("span.name", null, name),
        h("span.unseen", null, `: ${word}, `),
        h("span.muted", null, rows === undefined ? "" : compact(rows)),
      ),
    );
    const current = all.find(({ tone }) => tone === "info");
    const progress = h(
      ".progress",
      null,
      h("span", null, `${count(done)} of ${plural(all.length, "table")} compared`, current && `, now ${current.name}`),
      bar(
        all.length ? done / all.length : 1,
        "Tables compared",
        check.running ? "info" : all.some(({ tone }) => tone === "bad") ? "bad" : "good",
      ),
    );
    return h(
      ".stack",
      null,
      progress,
      h("ul.checked", { "aria-label": `Tables of ${node}`, tabindex: 0 }, items),
      shown.length < all.length && badge("plain", `and ${count(all.length - shown.length)} more`),
    );
  }

  /** @param {Member} replica */
  async #repair(replica) {
    const { name, source, proof, report } = replica;
    const body = [
      h(
        "p",
        null,
        `The repair ${proof?.repair ?? "copies the whole database"}. ${name} is not ready until a new check has passed.`,
      ),
      callout(
        "warn",
        `What differs on ${name} is overwritten`,
        h("p", null, `Make sure that ${source} is the side that is right. ${name} keeps its rows in its quarantine.`),
      ),
      !report && h("p", null, `This goes through ${source}, and repairs every replica of it that differs.`),
    ];
    if (await ask(`Repair ${name} from ${source}?`, body, "Repair"))
      await this.#start(replica, "repair", `The repair of ${name} has started`);
  }

  /**
   * A replica that the dashboard cannot reach is told by its primary.
   * @param {Member} replica
   * @param {"converge" | "repair"} call
   * @param {string} done
   */
  #start(replica, call, done) {
    const node = replica.report ? replica.name : (replica.source ?? replica.name);
    return announce("Nothing was started", async () => {
      await this.app.connection.command(node, call).catch((/** @type {RequestError} */ error) => {
        throw error.status === 409 && !error.message.startsWith("not repaired")
          ? new Error(`${replica.name} cannot start that now. It must be connected to its primary.`)
          : error;
      });
      void this.poll(replica);
      return done;
    });
  }
}

/**
 * @param {Check["tables"][number] | undefined} table
 * @param {boolean} isRunning
 * @returns {[Tone, string]}
 */
function stateOf(table, isRunning) {
  if (!table) return ["plain", "not compared"];
  if (table.differs) return ["bad", "differs"];
  if (table.complete) return ["good", "equal"];
  return isRunning ? ["info", "comparing"] : ["warn", "partly compared"];
}

/**
 * @param {Member} replica
 * @param {boolean} isRunning
 * @returns {[Tone, string]}
 */
function verdictOf(replica, isRunning) {
  if (isRunning) return ["info", "Comparing rows"];
  if (replica.proof?.verdict === "diverged") return ["bad", "Rows differ"];
  return isProven(replica) ? ["good", "Proven equal"] : ["warn", "Not proven equal"];
}
