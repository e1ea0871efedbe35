// Starts Chromium, and opens pages that fail their test on any script error or breach of the content security policy.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { env } from "node:process";

import axe from "axe-core";
import { chromium } from "playwright-core";

import { DEADLINE_MS, until } from "./nodes.js";

const QUIET = [
  "--disable-gpu",
  "--disable-quic",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

export const WIDE = { width: 1600, height: 1000 };
export const NARROW = { width: 360, height: 740 };

export const KEEPS_PAGES = "--enable-features=BackForwardCache";

export function launch(...flags) {
  const executablePath = execFileSync("which", [env.CHROMIUM ?? "chromium"], { encoding: "utf8" }).trim();
  // As root Chromium does not start with its sandbox.
  return chromium.launch({
    executablePath,
    args: [...QUIET, ...flags],
    // People's browsers have this cache.
    ignoreDefaultArgs: flags.includes(KEEPS_PAGES) ? ["--disable-back-forward-cache"] : [],
    chromiumSandbox: process.getuid() !== 0,
    timeout: DEADLINE_MS,
  });
}

/** A page for the rest of a test. `expectFault` names a fault that the test causes on purpose. */
export async function open(test, browser, url) {
  const context = await browser.newContext({ viewport: WIDE, ignoreHTTPSErrors: true });
  context.setDefaultTimeout(DEADLINE_MS);
  const page = await context.newPage();
  const faults = [];
  page.on("pageerror", (error) => faults.push(error.stack));
  page.on("dialog", (dialog) => faults.push(`a script ran: ${dialog.message()}`));
  page.on("console", (line) => /Content Security Policy|Trusted/.test(line.text()) && faults.push(line.text()));
  const expected = [];
  page.expectFault = (pattern) => expected.push(pattern);
  test.after(async () => {
    await context.close();
    assert.deepEqual(
      faults.filter((fault) => !expected.some((pattern) => pattern.test(fault))),
      [],
    );
  });
  await page.goto(url);
  return page;
}

/** Waits until this text is shown. A failure tells what was shown instead. */
export async function sees(scope, text) {
  const body = scope.goto ? scope.locator("body") : scope;
  let shown = "";
  await until(text, async () => {
    shown = (await body.innerText()).replace(/\s+/g, " ");
    return typeof text === "string" ? shown.includes(text) : text.test(shown);
  }).catch((error) => assert.fail(`${error.message}\nshown: ${shown.slice(0, 3000)}`));
}

export const button = (scope, name) => scope.getByRole("button", { name, exact: true });

export const nodeCard = (page, name) => page.getByRole("article", { name });

export const goTo = (page, view) =>
  page.getByRole("navigation", { name: "Views" }).getByRole("link", { name: view }).click();

export const confirm = (page, action) => button(page.getByRole("dialog"), action).click();

/** Types a script into the console, and runs or explains it. */
export async function submit(page, sql, action = "Run") {
  await page.getByRole("textbox", { name: "SQL" }).fill(sql);
  await button(page, action).click();
}

/** Nothing sticks out of the window, and axe finds no breach of WCAG or of its own best practices. */
export async function assertUsable(page, name) {
  const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(overflow <= 0, `${name} is ${overflow} pixels too wide`);
  if (await page.evaluate(() => !window.axe)) await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() => window.axe.run({ preload: false, resultTypes: ["violations"] }));
  assert.deepEqual(
    violations.map(({ id, nodes }) => `${name}: ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`),
    [],
  );
  await picture(page, name);
}

export async function picture(page, name) {
  if (env.SCREENSHOTS) await page.screenshot({ path: join(env.SCREENSHOTS, `${name}.png`), fullPage: true });
}

/** Milliseconds from navigation until the nodes are drawn, and the bytes of the page's files. */
export async function measure(page, url) {
  await page.addInitScript(() => {
    const seen = () => document.querySelector("article .facts") && (window.drawnMs ??= performance.now());
    new MutationObserver(seen).observe(document, { childList: true, subtree: true });
  });
  await page.goto(url);
  const ms = await until("the nodes to be drawn", () => page.evaluate(() => window.drawnMs));
  const loaded = await page.evaluate(() => performance.getEntries().map((entry) => entry.toJSON()));
  const files = loaded.filter((entry) => "transferSize" in entry && entry.initiatorType !== "fetch");
  return {
    ms: Math.round(ms),
    bytes: files.reduce((sum, { transferSize }) => sum + transferSize, 0),
    files: files.map(({ name }) => name),
  };
}
