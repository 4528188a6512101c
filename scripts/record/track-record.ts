/** Updates the generated tables in docs/explanation/track-record.md. */
import { readFile, writeFile } from "node:fs/promises";

const TRACK_RECORD_FILE = "docs/explanation/track-record.md";

/** Replaces the text between `<!-- name:begin -->` and `<!-- name:end -->`. @throws if a marker is missing. */
export async function writeTrackRecordSection(name: string, text: string): Promise<void> {
  const page = await readFile(TRACK_RECORD_FILE, "utf8");
  const beginMarker = `<!-- ${name}:begin -->`;
  const beginIndex = page.indexOf(beginMarker);
  const endIndex = page.indexOf(`<!-- ${name}:end -->`);
  if (beginIndex < 0 || endIndex < beginIndex) throw new Error(`${TRACK_RECORD_FILE} has no markers for ${name}`);
  await writeFile(
    TRACK_RECORD_FILE,
    `${page.slice(0, beginIndex + beginMarker.length)}\n\n${text}\n\n${page.slice(endIndex)}`,
  );
}
