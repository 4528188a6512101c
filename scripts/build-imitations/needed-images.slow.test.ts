import { expect, test } from "vitest";
import { programsOrSkip } from "../../fixtures/helpers/live/programs.ts";
import { neededImages } from "./needed-images.ts";
import { recipeOf } from "./recipes.ts";

test("has a recipe for every image of the built-in drills and their charts", async (context) => {
  await programsOrSkip(context, "helm");

  const images = await neededImages(["*"]);

  expect(images).toContain("redis:8");
  for (const image of images) expect(() => recipeOf(image)).not.toThrow();
});
