/** Opens a file in the user's editor. */
import { execa } from "execa";
import type { Terminal } from "../../runner/terminal/index.ts";

/** How the editor has ended. */
export type EditorResult =
  | { readonly status: "closed" | "interrupted" }
  | { readonly status: "failed"; readonly message: string };

/** Waits until the editor has ended. As in git, `$VISUAL` and `$EDITOR` may have arguments. */
export async function openEditor(file: string, { cwd, environment }: Terminal): Promise<EditorResult> {
  const editor = environment["VISUAL"] || environment["EDITOR"] || "vi";

  // The terminal sends Ctrl-C to this process too. As in git, the editor decides what that key means.
  const ignore = (): void => undefined;
  process.on("SIGINT", ignore);
  const options = { cwd, stdio: "inherit", reject: false } as const;
  const { exitCode, signal } = await execa("sh", ["-c", `exec ${editor} "$1"`, "sh", file], options);
  process.off("SIGINT", ignore);

  if (exitCode === 0) return { status: "closed" };
  if (signal === "SIGINT") return { status: "interrupted" };

  const ending = signal ?? `exit code ${exitCode}`;
  return { status: "failed", message: `The editor "${editor}" failed (${ending}). To use another, set EDITOR.` };
}
