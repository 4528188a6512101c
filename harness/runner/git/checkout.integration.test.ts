import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { commitChange, createRepository, PROJECT_WITH_SITE, UNIT_FILE } from "../../../fixtures/helpers/git-project.ts";
import { writeFiles, writeFilesIn } from "../../../fixtures/helpers/sites/write-files.ts";
import { trackedFilesOf } from "../../runbook/index.ts";
import { loadSite } from "../../sandbox/site/index.ts";
import { checkOut } from "./checkout.ts";
import { git } from "./repository.ts";

test("gives a drill the tracked files and the site of the ref", () => {
  const root = createRepository(PROJECT_WITH_SITE);
  commitChange(root, `mv lib/start.sh lib/renamed.sh; echo >${UNIT_FILE}`);
  const target = writeFiles({});

  checkOut("HEAD~", root, target, { paths: [] });

  const trackedFiles = trackedFilesOf(loadSite("site", target), join(target, "runbooks/restart.sh"));
  expect(trackedFiles).toMatchObject({ root: target, paths: Object.keys(PROJECT_WITH_SITE).toSorted() });
  expect(readFileSync(join(target, UNIT_FILE), "utf8")).toBe(PROJECT_WITH_SITE[UNIT_FILE]);
  expect(git(root, ["status", "--porcelain"])).toBe("");
});

test("checks out the ref's commit of a submodule", () => {
  const library = createRepository({ "start.sh": "old" });
  const root = createRepository({}, `git -c protocol.file.allow=always submodule add ${library} lib`);
  commitChange(root, "echo new >lib/start.sh; git -C lib commit --all --message new");
  const target = writeFiles({});

  checkOut("HEAD~", root, target, { paths: [] });

  expect(readFileSync(join(target, "lib/start.sh"), "utf8")).toBe("old");
  expect(git(target, ["ls-files", "lib"])).toBe("lib/start.sh");
});

test("takes only the packages and the ignored inputs from the working tree", () => {
  const root = createRepository({ ".gitignore": "node_modules\n*.env\n*.db\n", "ops/restore.sh": "" });
  writeFilesIn(root, {
    "ops/node_modules/pg/index.js": "",
    "ops/a.env": "",
    "ops/a.db": "",
    "ops/new.sh": "",
    "b.env": "",
  });
  const target = writeFiles({});

  checkOut("HEAD", root, target, { paths: [join(root, "ops")], snapshot: join(root, "ops/a.db") });

  expect(readdirSync(join(target, "ops"))).toEqual(["a.db", "a.env", "node_modules", "restore.sh"]);
  expect(lstatSync(join(target, "ops/a.env")).isFile()).toBe(true);
  expect(realpathSync(join(target, "ops/a.db"))).toBe(join(root, "ops/a.db"));
  expect(existsSync(join(target, "b.env"))).toBe(false);
});

test("links a workspace package to the ref's files, and an installed one to the working tree", () => {
  const root = createRepository({ ".gitignore": "node_modules\n", "packages/slo/index.js": "old" });
  writeFilesIn(root, { "packages/slo/index.js": "new", "node_modules/.store/pg/index.js": "installed" });
  commitChange(root, "ln -s ../packages/slo .store/pg node_modules");
  const target = writeFiles({});

  checkOut("HEAD~", root, target);

  expect(readFileSync(join(target, "node_modules/slo/index.js"), "utf8")).toBe("old");
  expect(readFileSync(join(target, "node_modules/pg/index.js"), "utf8")).toBe("installed");
});

test("writes nothing through a symlink that leaves the checkout", () => {
  const outside = writeFiles({});
  const root = createRepository({ ".gitignore": "*.env\n" }, `ln -s ${outside} ops`);
  commitChange(root, "rm ops; mkdir ops; touch ops/a.env");

  checkOut("HEAD~", root, writeFiles({}), { paths: [join(root, "ops")] });

  expect(readdirSync(outside)).toEqual([]);
});
