// Runs statements over Hrana. Each request has a stream of its own, so no transaction outlives it.

/** @import { Rows, Value } from "../types.js" */
/** @typedef {(body: object) => Promise<any>} Send Posts a pipeline. */
/** @typedef {{sql: string, args?: Value[]}} Call */
/** @typedef {{message: string, code: string}} SqlError */

/**
 * Runs statements in order, up to the first that fails.
 * @param {Send} send
 * @param {Call[]} calls
 * @returns {Promise<{results: Rows[], error: SqlError | null, wasLeftOpen: boolean}>}
 */
export async function runAll(send, calls) {
  const steps = calls.map((stmt, at) => ({ stmt, condition: at === 0 ? null : { type: "ok", step: at - 1 } }));
  // A node refuses a request that would leave its transaction to the close.
  const rollback = { stmt: { sql: "ROLLBACK" }, condition: { type: "not", cond: { type: "is_autocommit" } } };
  const requests = [{ type: "batch", batch: { steps: [...steps, rollback] } }, { type: "close" }];
  const [batch] = (await send({ requests })).results;
  if (batch.type === "error") return { results: [], error: batch.error, wasLeftOpen: false };
  const { step_results, step_errors } = batch.response.result;
  const wasLeftOpen = step_results.pop() !== null;
  const results = step_results.filter(Boolean).map((/** @type {any} */ result) => ({
    columns: result.cols.map((/** @type {{name: string | null}} */ column) => column.name ?? ""),
    rows: result.rows,
    changes: result.affected_row_count,
    ms: result.query_duration_ms,
  }));
  return { results, error: step_errors.find(Boolean) ?? null, wasLeftOpen };
}

/**
 * Runs one statement, and throws if it fails.
 * @param {Send} send
 * @param {string} sql
 * @param {...Value} args
 */
export async function run(send, sql, ...args) {
  const { results, error } = await runAll(send, [{ sql, args }]);
  if (error) throw new Error(`${error.message} [${error.code}]`);
  return results[0];
}

/** A value as the shell prints it; NULL is empty. @param {Value} value */
export function plain(value) {
  switch (value.type) {
    case "null":
      return "";
    case "blob":
      return `x'${[...atob(value.base64)].map((byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("")}'`;
    case "float": {
      const text = Object.is(value.value, -0) ? "-0" : String(value.value).replace("Infinity", "9e999");
      return /[.e]/.test(text) ? text : `${text}.0`;
    }
    default:
      return value.value;
  }
}
