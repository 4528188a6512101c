/** Answers the machines' queries for the hosts from which they may download, with addresses that lead to the proxy. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isDownloadHost, type DownloadRules } from "./download-rules.ts";
import { BLOCKED_NAME_SERVER } from "./firewall.ts";
import { parseQuestion, type Question } from "./request.ts";

/** From the range that RFC 2544 reserves for benchmarks. Each name has its own address, so a refusal can name the host. */
const ADDRESS_PREFIX = "198.19";
export const DOWNLOAD_SUBNET: string = `${ADDRESS_PREFIX}.0.0/16`;

/** An authoritative answer without an error (RFC 1035, 4.1.1). */
const ANSWER_FLAGS = 0x8580;
/** The question's name, type A, class IN, a minute to live, and four bytes of data. */
const ADDRESS_RECORD = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4];

/** A running name server. */
export interface NameServer extends Disposable {
  /** The name for which it has answered with this address. */
  nameOf(address: string): string | undefined;
}

/** Leaves all other queries to refuse-requests.ts, which records them before it refuses them. */
export async function startNameServer(rules: DownloadRules): Promise<NameServer> {
  const addressByName = new Map<string, string>();
  const addressOf = (name: string): string => {
    const number = addressByName.size + 1;
    const address = addressByName.get(name) ?? `${ADDRESS_PREFIX}.${Math.floor(number / 256) % 256}.${number % 256}`;
    addressByName.set(name, address);
    return address;
  };

  const socket = createSocket("udp4", (query, sender) => {
    const question = parseQuestion(query);
    if (question === undefined || !isDownloadHost(rules, question.name) || sender.port === 0) return;

    const address = question.asksForAddress ? addressOf(question.name) : undefined;
    // The machine may be gone.
    socket.send(answerTo(query, question, address), sender.port, sender.address, () => {});
  });
  await once(socket.bind(53, BLOCKED_NAME_SERVER), "listening");

  return {
    nameOf: (address) => addressByName.keys().find((name) => addressByName.get(name) === address),
    [Symbol.dispose]: () => void socket.close(),
  };
}

/** Without an address, the answer says that the name has no record of the asked type, such as AAAA. */
function answerTo(query: Buffer, { endOffset }: Question, address: string | undefined): Buffer {
  const start = Buffer.from(query.subarray(0, endOffset));
  start.writeUInt16BE(ANSWER_FLAGS, 2);
  // The counts of questions, answers, and two kinds of other records.
  start.set([0, 1, 0, address === undefined ? 0 : 1, 0, 0, 0, 0], 4);
  if (address === undefined) return start;

  return Buffer.concat([start, Buffer.from([...ADDRESS_RECORD, ...address.split(".").map(Number)])]);
}
