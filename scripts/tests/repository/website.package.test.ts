/** Builds the documentation site as its workflow does, and uses it in Chromium. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { chromium } from "playwright-core";
import { beforeAll, expect, test } from "vitest";
import { programOrSkip } from "../../../fixtures/helpers/program-or-skip.ts";

const WEBSITE = join(import.meta.dirname, "../../../website");
const DIST = join(WEBSITE, ".vitepress/dist");

/** GitHub Pages serves a project's site below the repository's name. */
const SITE = new URL("https://docs.invalid/drillbook/");
const SOURCE_URL = "https://source.invalid/blob/main";

beforeAll(async () => {
  // Vitest sets NODE_ENV to "test", which would make a development build.
  const env = { DOCS_BASE: SITE.pathname, DOCS_SOURCE_URL: SOURCE_URL, NODE_ENV: "production" };

  await execa("npm", ["ci", "--no-audit", "--prefer-offline"], { cwd: WEBSITE });
  await execa("npm", ["run", "build"], { cwd: WEBSITE, env });
});

function fileOf({ pathname }: URL): string {
  const file = join(DIST, pathname.slice(SITE.pathname.length));
  return pathname.endsWith("/") ? join(file, "index.html") : file;
}

/** The targets of a built page's links, pictures, scripts and styles. */
function urlsOn(page: string): URL[] {
  const targets = readFileSync(join(DIST, page), "utf8").match(/(?<= (?:href|src)=")[^"]+/g) ?? [];
  return targets.map((target) => new URL(target, new URL(page, SITE)));
}

function existsOnSite(url: URL): boolean {
  const file = fileOf(url);
  if (!url.href.startsWith(SITE.href) || !existsSync(file)) return false;

  return url.hash === "" || readFileSync(file, "utf8").includes(` id="${url.hash.slice(1)}"`);
}

test("has no dead link to a page, heading or picture", () => {
  const pages = globSync("**/*.html", { cwd: DIST });
  const deadLinks = pages.flatMap((page) =>
    urlsOn(page)
      .filter((url) => url.origin === SITE.origin && !existsOnSite(url))
      .map((url) => `${page}: ${url.href}`),
  );

  expect(pages).toContain("docs/reference/faults.html");
  expect(deadLinks).toEqual([]);
});

test("lists every page in docs/README.md, from which the sidebar is built", () => {
  const listedFiles = new Set(urlsOn("docs/index.html").map(fileOf));
  const unlistedFiles = globSync(join(DIST, "docs/**/*.html")).filter((file) => !listedFiles.has(file));

  expect(unlistedFiles).toEqual([]);
});

test("links to the repository for a file that is not a page", () => {
  const links = urlsOn("docs/reference/ledger.html").map(({ href }) => href);

  expect(links).toContain(`${SOURCE_URL}/harness/ledger/entries.ts`);
});

test("opens the section that contains a search term", async (context) => {
  const executablePath = await programOrSkip(context, "chromium", "chromium");
  await using browser = await chromium.launch({ executablePath });
  const page = await browser.newPage();
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(error.message));
  await page.route(`${SITE.href}**`, async (route) => route.fulfill({ path: fileOf(new URL(route.request().url())) }));

  await page.goto(SITE.href);
  // The search button does nothing until Vue has mounted the page.
  await page.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");

  await page.getByRole("button", { name: "Search" }).click();
  await page.getByRole("searchbox").fill("uidmap");
  await page.getByRole("link", { name: "As an ordinary user" }).click();
  await page.getByRole("heading", { level: 1, name: "Host requirements" }).waitFor();

  expect(page.url()).toBe(`${SITE.href}docs/reference/hosts.html#as-an-ordinary-user`);
  expect(errors).toEqual([]);
});
