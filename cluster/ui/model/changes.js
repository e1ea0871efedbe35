// Tells when a table has changed, by the change feed of the node that the page talks to.

import { quote } from "../sql/text.js";

/** @import { Connection } from "./connection.js" */

/** A watch that is no longer polled closes its stream after this time. */
const UNPOLLED_MS = 3000;
/** After the feed has refused a table, it is not asked again for so long. */
const REFUSED_MS = 30_000;

/**
 * The stream is closed at the first change and opened again by the next poll, so a busy table costs one request a
 * second however many rows change.
 */
export class TableWatch {
  /** @type {AbortController | null} */
  #stream = null;
  #unpolled = 0;
  #notBefore = 0;

  /**
   * @param {Connection} connection
   * @param {string} table
   * @param {() => Promise<void>} read Called whenever the table may differ from what was last read.
   */
  constructor(connection, table, read) {
    this.connection = connection;
    this.query = new URLSearchParams({ tables: quote(table) });
    this.read = read;
  }

  /** Call it once a second while the table is shown. */
  poll() {
    clearTimeout(this.#unpolled);
    this.#unpolled = setTimeout(() => this.close(), UNPOLLED_MS);
    if (this.#stream || Date.now() < this.#notBefore) return;
    const stream = (this.#stream = new AbortController());
    void this.#follow(stream.signal)
      .catch(() => {})
      .finally(() => {
        stream.abort();
        this.#stream = null;
      });
  }

  close() {
    this.#stream?.abort();
  }

  /** @param {AbortSignal} signal */
  async #follow(signal) {
    const response = await this.connection.stream(`/v1/changes?${this.query}`, signal);
    if (response.status >= 400 && response.status < 500) this.#notBefore = Date.now() + REFUSED_MS;
    if (!response.ok || !response.body) return;
    // The stream has every change after its headers, so nothing falls between it and this read.
    await this.read();
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    while (!/^event: (put|gone|schema|reset)$/m.test(text)) {
      const { done, value } = await reader.read();
      if (done) return;
      text = text.slice(text.lastIndexOf("\n") + 1) + value;
    }
  }
}
