// Switchover and drain, each with its cost and a confirmation.

import { announce, ask } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { count, duration, label, plural } from "../lib/format.js";
import { badge, button, callout, card, facts } from "../lib/widgets.js";
import { isManaged, isReady, primaryOf, rateOf, toneOf } from "../model/members.js";

/** @import { App } from "../main.js" */
/** @import { Member } from "../model/members.js" */

/** @param {App} app */
export function operations(app) {
  const { lacksAdmin } = app.connection;
  const primary = primaryOf(app.members);
  const row = (/** @type {Member} */ member) => {
    const { name, role, state, report } = member;
    const isDrained = report?.status.draining;
    const cannotLead = (!primary?.report && "No primary answers.") || (!isReady(member) && `${name} is not ready.`);
    const cannotDrain = lacksAdmin || (!report && member.silence);
    return h(
      "li",
      { key: name },
      h(
        ".row.grow",
        null,
        h(`h3.c${member.color}`, null, name),
        h("span.muted", null, label(role)),
        badge(toneOf(member), label(state)),
      ),
      h(
        ".row",
        null,
        role === "replica" &&
          button("Switch over…", () => primary && switchOver(app, primary, member), {
            name: `Switch over to ${name}`,
            unavailable: lacksAdmin || cannotLead,
          }),
        isDrained
          ? button("End drain", () => command(app, "The drain was not ended", name, "drain", { off: true }), {
              name: `End drain of ${name}`,
              unavailable: cannotDrain,
            })
          : button("Drain…", () => drain(app, member), { name: `Drain ${name}`, unavailable: cannotDrain }),
      ),
    );
  };
  const rows = app.members.filter(({ role }) => role !== "witness").map(row);
  return card("Switchover and drain", lacksAdmin && h("span.muted", null, lacksAdmin), h("ul.operations", null, rows));
}

/**
 * @param {App} app
 * @param {Member} primary
 * @param {Member} replica
 */
async function switchOver(app, primary, replica) {
  const pause = isManaged(app.members)
    ? "New writes wait meanwhile. Open transactions get a second to end, and are then rolled back."
    : "New writes are refused meanwhile, and open transactions are rolled back.";
  const body = [
    h(
      "p",
      null,
      `${primary.name} stops taking writes until ${replica.name} has applied all of them. No committed write is lost. ${pause}`,
    ),
    facts([
      [
        `Lag of ${replica.name}`,
        replica.lag ? `${duration(replica.lag.seconds)}, ${plural(replica.lag.changes, "change")}` : "unknown",
      ],
      ["Changes per second", count(rateOf(primary, "changes") ?? 0)],
      ["Open transactions", count(primary.report?.engine?.open_transactions ?? 0)],
    ]),
  ];
  if (await ask(`Make ${replica.name} the primary?`, body, "Switch over")) {
    await command(app, "The switchover failed", primary.name, "switchover", { to: replica.name });
  }
}

/**
 * @param {App} app
 * @param {Member} member
 */
async function drain(app, member) {
  const { name, role } = member;
  const left = app.members.filter((other) => other !== member && other.role !== "witness" && isReady(other));
  const body = [
    h(
      "p",
      null,
      `${name} reports that it is not ready, so load balancers send new clients elsewhere. It keeps serving and replicating.`,
    ),
    facts([
      ["Statements per second to move", count(rateOf(member, "statements") ?? 0)],
      ["Nodes that stay ready", left.map((other) => other.name).join(", ") || "none"],
    ]),
    left.length === 0 &&
      callout("bad", "No other node is ready", h("p", null, "A load balancer will have nowhere to send clients.")),
    role === "primary" &&
      (member.report?.status.control
        ? callout("warn", `${name} hands over`, h("p", null, "If a replica can take over, writes pause briefly."))
        : callout("warn", `${name} stays the primary`, h("p", null, "Switch over first if you mean to stop it."))),
  ];
  if (await ask(`Drain ${name}?`, body, "Drain")) await command(app, "The drain failed", name, "drain", { off: false });
}

/**
 * @param {App} app
 * @param {string} failure
 * @param {string} node
 * @param {string} call
 * @param {object} body
 */
const command = ({ connection }, failure, node, call, body) =>
  announce(failure, async () => (await connection.command(node, call, body)).message);
