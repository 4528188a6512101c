/** Finds the marker that shell-driver.sh prints after each block. */
import { MARKER_DELIMITER } from "./shell-driver.ts";

/** A chunk of shell output, split at the marker that the shell prints when a block of commands ends. */
interface MarkedOutput {
  /** Output that certainly comes before the marker that ends the block of commands. */
  readonly output: Buffer;
  /** The block's exit status once the whole marker has arrived, and null until then. */
  readonly status: number | null;
  /** Output after the marker. Empty until the marker is found. */
  readonly rest: Buffer;
}

/** An end marker ends with the exit status. These match a complete status, and one cut off at the end of a chunk. */
const EXIT_STATUS_PATTERN = new RegExp(`^(\\d{1,3})${String.fromCharCode(MARKER_DELIMITER)}`);
const PARTIAL_EXIT_STATUS_PATTERN = /^\d{0,3}$/;
const MAX_EXIT_STATUS_BYTES = 4;

/** Finds a block's end marker in chunked output. Buffers only a possible marker prefix, so memory stays constant. */
export function endMarkerFinder(token: string): (chunk: Buffer) => MarkedOutput {
  const markerPrefix = Buffer.concat([Buffer.of(MARKER_DELIMITER), Buffer.from(`${token} `)]);
  let heldBytes: Buffer = Buffer.alloc(0);

  return (chunk) => {
    const bytes = heldBytes.length === 0 ? chunk : Buffer.concat([heldBytes, chunk]);

    for (let start = bytes.indexOf(markerPrefix); start >= 0; start = bytes.indexOf(markerPrefix, start + 1)) {
      const statusOffset = start + markerPrefix.length;
      const statusText = bytes.toString("latin1", statusOffset, statusOffset + MAX_EXIT_STATUS_BYTES);
      const status = EXIT_STATUS_PATTERN.exec(statusText)?.[1];
      if (status !== undefined) {
        heldBytes = Buffer.alloc(0);
        const rest = bytes.subarray(statusOffset + status.length + 1);
        return { output: bytes.subarray(0, start), status: Number(status), rest };
      }

      if (PARTIAL_EXIT_STATUS_PATTERN.test(statusText)) return holdBackFrom(start);
    }

    // Hold back the end of the chunk if it could be the start of a marker.
    const cutByte = bytes.lastIndexOf(MARKER_DELIMITER);
    return holdBackFrom(cutByte >= 0 && markerPrefix.indexOf(bytes.subarray(cutByte)) === 0 ? cutByte : bytes.length);

    function holdBackFrom(offset: number): MarkedOutput {
      heldBytes = bytes.subarray(offset);
      return { output: bytes.subarray(0, offset), status: null, rest: Buffer.alloc(0) };
    }
  };
}
