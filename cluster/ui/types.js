// The shapes of the server's answers (docs/http.md, docs/dashboard.md). Only the type checker reads this file.

/**
 * @typedef {object} Session The node that the page talks to, and the caller as it knows them.
 * @property {string} node
 * @property {string} cluster_id
 * @property {{name: string | null, role: "read" | "write" | "schema" | "admin"}} user
 * @property {{name: string, origin: string | null}[]} peers
 */

/**
 * @typedef {object} Status
 * @property {string} node
 * @property {string} cluster_name
 * @property {string} role
 * @property {string} state
 * @property {string} detail
 * @property {string} version
 * @property {string} [keys_fingerprint]
 * @property {string} [time_zones]
 * @property {string | null} primary
 * @property {number} epoch
 * @property {number} applied_seq
 * @property {number} uptime_seconds
 * @property {boolean} ready
 * @property {boolean} draining
 * @property {Record<string, string>} failing
 * @property {Record<string, string>} alarms
 * @property {{kind: string, detail: string, advice: string}} [damage]
 * @property {{attached: boolean, transfer: {bytes: number, total_bytes: number} | null} | null} link
 * @property {Replica[]} replicas
 * @property {{live: number, shard?: {name: string}}} [databases] Once named databases are enabled.
 * @property {Peer[]} peers
 * @property {{members: {node: string, is_witness: boolean}[]} | null} control
 * @property {{free_bytes: number, total_bytes: number}} disk
 * @property {{files: number, transactions: number}} quarantine
 * @property {Blocker | null} [blocker]
 * @property {Certificate | null} tls
 * @property {Certificate | null} client_tls
 * @property {{mode: string} | null} auth
 * @property {{writes: boolean, recoverable_ms: number, proven_ms: number, problem: string | null} | null} backup
 */

/** @typedef {{session: number, state: string, waiting: number, longest_ms: number}} Blocker */
/** @typedef {{ends_unix: number, problem: string | null}} Certificate */
/** @typedef {{changes: number, seconds: number}} Lag */
/** @typedef {{faulty: string | null, detail: string | null}} Worst */
/** @typedef {{node: string, state: string, lag: Lag, proof: Proof | null, pass_rows: number | null, databases?: Worst}} Replica */
/** @typedef {{verdict: string, at_seq: number, age_seconds: number, rows: number, detail: string, repair: string | null}} Proof */

/**
 * @typedef {object} Peer
 * @property {string | null} node
 * @property {boolean} reachable
 * @property {string | null} role
 * @property {string | null} state
 * @property {string | null} problem
 * @property {string | null} version
 * @property {boolean} also_leads
 */

/**
 * @typedef {object} Report
 * @property {Status} status
 * @property {number} now_ms The node's clock.
 * @property {{statements: number, open_transactions: number, database_bytes: number} | null} engine
 */

/**
 * @typedef {object} Check The consistency check that runs on a replica, or its last one.
 * @property {boolean} running
 * @property {number} ended Checks that have ended.
 * @property {{name: string, rows: number, complete: boolean, differs: boolean}[]} tables
 * @property {number} tables_omitted
 * @property {Difference[]} differences
 * @property {string[]} notes
 */

/** @typedef {{table: string, rowid: string, kind: "changed" | "missing" | "extra"}} Difference */

/**
 * @typedef {{type: "null"} | {type: "integer" | "text", value: string} | {type: "float", value: number}
 *   | {type: "blob", base64: string}} Value
 */

/** @typedef {{columns: string[], rows: Value[][], changes: number, ms: number}} Rows */

/**
 * @typedef {object} Activity
 * @property {string} node
 * @property {boolean} sees_all
 * @property {{session: number, held_ms: number} | null} write_lock
 * @property {Blocker | null} blocker
 * @property {number} omitted
 * @property {ClientSession[]} sessions
 */

/**
 * @typedef {object} ClientSession
 * @property {number} id
 * @property {string} protocol
 * @property {string | null} client
 * @property {string | null} token
 * @property {string | null} via
 * @property {string} state
 * @property {number} statement
 * @property {number | null} statement_ms
 * @property {number | null} idle_ms
 * @property {number | null} transaction_ms
 * @property {number | null} write_lock_ms
 * @property {number | null} blocked_by
 * @property {string | null} waits_for
 * @property {boolean} session_locks
 * @property {boolean} killed
 * @property {string | null} text
 * @property {boolean} truncated
 */

/** @typedef {{since_ms: number, statements: Shape[]}} Statistics */

/**
 * @typedef {{id: string, source: string, shape: string, calls: number, errors: number, rows: number, total_ms: number,
 *   mean_ms: number, p99_ms: number, rows_scanned?: number}} Shape
 */

/**
 * @typedef {{id: string, name: string, state: string, open: boolean, bytes: number, size_limit: number | null,
 *   position: number | null, fault: Record<string, string> | null, load: Load, shard?: string, access?: string,
 *   travel?: {to: string | null}, progress?: {step: string, problem: string | null}}} Database
 */

/** @typedef {{name: string, requests: number, rows_scanned: number, rows_written: number, bytes_returned: number}} Usage */

/** @typedef {{statements: number, changes: number}} Load */

/**
 * @typedef {object} Shard
 * @property {string} name
 * @property {string} standing
 * @property {[string, string][]} nodes
 * @property {string | null} problem
 * @property {{primary: string, ready_nodes: number, databases: number, leaving: number, bytes: number,
 *   free_bytes: number, load: Load} | null} capacity
 */

export {};
