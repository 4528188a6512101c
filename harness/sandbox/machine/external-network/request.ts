/** Reads where a TCP or UDP packet or a ping was meant to go. */
import { BLOCKED_NAME_SERVER, CONTAINERS_NAME_SERVER } from "./firewall.ts";

const IP_HEADER_BYTES = 20;
const UDP_HEADER_BYTES = 8;
const DNS_HEADER_BYTES = 12;
/** The zero that ends the name, the type and the class. */
const QUESTION_END_BYTES = 5;
const DNS_TYPE_A = 1;
const PROTOCOL_OFFSET = 9;
const ICMP = 1;

const HOST_NAME = /^[\w-]+(?:\.[\w-]+)*$/;
/** Kubernetes passes on the query for a Service or a pod that does not exist. */
const CLUSTER_NAME = /\.(?:svc|cluster\.local)$/;
/** kind's Services and pods. A node that has lost its route to one sends the request to its gateway. */
const CLUSTER_ADDRESS = /^10\.(?:96|244)\./;

export interface Request {
  readonly address: string;
  /** 0 for a ping. */
  readonly port: number;
  /** The name in a query of any type. */
  readonly name?: string;
  /** `ADDRESS:PORT`, the address of a ping, or the name that was looked up. Undefined if the request is for no host outside the drill. */
  readonly destination: string | undefined;
}

/** Parses an IPv4 packet (RFC 791). Returns undefined if it is cut short. */
export function parseRequest(packet: Buffer): Request | undefined {
  if (packet.length < IP_HEADER_BYTES + UDP_HEADER_BYTES) {
    return undefined;
  }

  const address = packet.subarray(16, 20).join(".");
  const isPing = packet.readUInt8(PROTOCOL_OFFSET) === ICMP;
  const port = isPing ? 0 : packet.readUInt16BE(IP_HEADER_BYTES + 2);
  if (isPing || (address !== BLOCKED_NAME_SERVER && address !== CONTAINERS_NAME_SERVER)) {
    const destination = isPing ? address : `${address}:${port}`;
    return { address, port, destination: CLUSTER_ADDRESS.test(address) ? undefined : destination };
  }

  const question = parseQuestion(packet.subarray(IP_HEADER_BYTES + UDP_HEADER_BYTES));
  if (question === undefined) return { address, port, destination: undefined };

  const { asksForAddress, name } = question;
  const isService = CLUSTER_NAME.test(name) || (address === CONTAINERS_NAME_SERVER && !name.includes("."));
  return { address, port, name, destination: asksForAddress && !isService ? name : undefined };
}

/** The first question of a DNS query. */
export interface Question {
  /** In lower case. */
  readonly name: string;
  /** Whether it asks for an IPv4 address. */
  readonly asksForAddress: boolean;
  /** Where the question ends in the query. */
  readonly endOffset: number;
}

/** Parses a DNS query (RFC 1035, 4.1.2). Returns undefined if it is cut short, or asks for no host name. */
export function parseQuestion(query: Buffer): Question | undefined {
  const labels: string[] = [];
  let rest = query.subarray(DNS_HEADER_BYTES);
  while (rest.length > 0 && rest.readUInt8() > 0) {
    const end = 1 + rest.readUInt8();
    labels.push(rest.toString("latin1", 1, end));
    rest = rest.subarray(end);
  }

  const name = labels.join(".").toLowerCase();
  if (rest.length < QUESTION_END_BYTES || !HOST_NAME.test(name)) return undefined;

  const endOffset = query.length - rest.length + QUESTION_END_BYTES;
  return { name, asksForAddress: rest.readUInt16BE(1) === DNS_TYPE_A, endOffset };
}
