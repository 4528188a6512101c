import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { SECRET_MAX_CHARACTERS, secretFinder, secretValues, streamRedactor } from "./secrets.ts";

/** Assembled at run time, so that secret scanners do not flag this file. */
const pem = (kind: string, body: string): string =>
  `-----BEGIN ${kind}PRIVATE KEY-----\n${body}\n-----END ${kind}PRIVATE KEY-----`;
const BODY = Array.from({ length: 20 }, (_, line) =>
  `MIIEvQ${String(line).padStart(2, "0")}`.padEnd(64, "abcdefghij"),
).join("\n");
const CERTIFICATE = `-----BEGIN CERTIFICATE-----\n${BODY}\n-----END CERTIFICATE-----`;
const HEX = "0123456789abcdef".repeat(4);
const inBase64 = (text: string): string => Buffer.from(text).toString("base64");
const finder = secretFinder();

/** Each secret is between « and ». A · keeps secret scanners from flagging the made-up ones. */
const SECRETS: readonly (readonly [kind: string, text: string])[] = [
  ["a private key", `a\n«${pem("", BODY)}»\nb`],
  ["an RSA key", `x «${pem("RSA ", BODY)}» y`],
  ["an OpenSSH key", `«${pem("OPENSSH ", BODY)}»\n`],
  ["a key in a manifest", `«${pem("EC ", BODY).replaceAll("\n", "\n    ")}»`],
  ["a key in JSON, as of a service account", `{"key":"«${pem("", BODY).replaceAll("\n", String.raw`\n`)}»"}`],
  ["a key without its end", `«${pem("", BODY).slice(0, 200)}»`],
  ["a key in a kubeconfig", `client-key-data: «${inBase64(pem("", BODY))}»\n`],
  ["a key that base64 has wrapped", `«${inBase64(pem("", BODY)).replaceAll(/.{76}(?=.)/g, "$&\n")}»\n# done`],
  ["an AWS key that starts like a path", `AWS_SECRET_ACCESS_KEY=«/${"aB3".repeat(13)}» aws`],
  ["an age key", `# key\n«AGE-SECRET-·KEY-1${"Q".repeat(58)}»\n`],

  ["MicroK8s' join token", `microk8s join 10.0.0.1:25000/«${HEX.slice(0, 32)}/2c0cb3284b05» --worker`],
  ["K3s' server token", `«K10${HEX}::server:${HEX.slice(0, 32)}»\n`],
  ["RKE2's agent token", `node-token: «K10${HEX}::node:hunter2»`],
  ["K3s' bootstrap token", `k3s agent -t «K10${HEX}::abcdef.0123456789abcdef»`],
  ["kubeadm's token", "kubeadm join 10.0.0.1:6443 --x «abcdef.0123456789abcdef»\n"],
  ["kubeadm's certificate key", `Using certificate key:\n«${HEX}»\n`],
  ["OpenShift's token", `oc login -t «sha·256~${HEX.slice(0, 43)}» x`],
  ["a pull secret", '{"auths":{"quay.io":{"auth":"«cm9vdDpodW50ZXIy»"}}}'],
  ["a new Secret", "kubectl create secret generic s --from-literal=password=«hunter2» -n a"],
  ["a new Secret with any key", "kubectl create secret generic s --from-literal=dsn=«hunter2» -n a"],
  ["etcdctl's user", "etcdctl --user root:«hunter2» get a"],
  ["etcd's new user", "etcdctl user add root:«hunter2»\n"],

  ["curl's user", "curl -u admin:«hunter2» https://a"],
  ["curl's user, among other options", `curl -sku 'admin:«hunter2»' https://a`],
  ["curl's cookie", `curl -b «"session=hunter2"» https://a`],
  ["a cookie", "> Cookie: «session=hunter2; b=c»\r\n"],
  ["a new cookie", "< set-cookie: «session=hunter2; Path=/»\r\n"],
  ["a bearer token", "Bearer «abcdef0123» x"],
  ["a header", "> Authorization: «Basic cm9vdDpyb290»\r\n"],
  ["a header without a scheme", `curl -H 'Authorization: «hunter2»' https://a`],
  ["a header with a digest", `< Proxy-Authorization: «Digest username="a", response="0123"»\n`],
  ["a header with a key", "X-API-Key: «hunter2»\n"],
  ["a JSON web token", "got «eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2lnbmF0dXJl»."],
  ["a password in a URL", "https://root:«hunter2»@127.0.0.1:2379/"],
  ["a password in a database's URL", "postgres://app:«hunter2»@db/app"],
  ["a signed URL", `https://s3/b/snapshot.db?X-Amz-Expires=60&X-Amz-Signature=«${HEX}»&x=y`],
  ["a shared access signature", "https://a.blob/b?sv=2024&sig=«aHVudGVyMg%3D%3D»' x"],

  ["a variable", "ETCDCTL_PASSWORD=«hunter2» x"],
  ["a variable in quotes", `export my_token=«"a b"» x`],
  ["a key in a variable", "S3_KEY=«abc»"],
  ["DB_PASS", "DB_PASS=«hunter2» x"],
  ["PASS", "PASS=«hunter2»; x"],
  ["MYSQL_PWD", "MYSQL_PWD=«hunter2» mysqldump a"],
  ["PGPASSWORD", "PGPASSWORD=«hunter2» pg_dump a"],
  ["JSON", `{"password":«"a\\"b"»,"x":1}`],
  ["JSON in JSON", String.raw`"{\"password\":«\"a b\"»,\"x\":1}"`],
  ["YAML", "  secret: «hunter2»\n"],
  ["a short name in YAML", "  db_pass: «hunter2»\n"],
  ["an option", "--token «abc» --x"],
  ["a setting", `aws configure set aws_secret_access_key «${HEX.slice(0, 40)}» --profile a`],
  ["a setting without a digit", "pulumi config set dbPassword «correct-horse»\n"],
  ["a setting below a path", "npm config set //a.test/:_authToken «'a b c d'»\n"],
  ["the word after a secret's name", "git config --global github.token «hunter2hunter2»\n"],
  ["a Dockerfile's variable", "ENV DB_PASSWORD «hunter22»\n"],
  ["an option in JSON", '["etcd","--token",«"a b"»,"--x"]'],
  ["a manifest", "- name: DB_PASSWORD\n  value: «hunter2»\n"],
  ["a manifest in JSON", '{"name":"A_TOKEN","value":«"x"»}'],
  ["sshpass", "sshpass -p «hunter2» ssh n1"],
  ["docker login", "docker login -u me -p «hunter2» quay.io"],
  ["mysql", "mysqldump -u root -p«hunter2» a"],
  ["openssl", "openssl enc -d -pass pass:«hunter2» -in a"],
  [".netrc", "machine a login me password «hunter2»\n"],
  ["/etc/shadow", "root:«$6$salt$hunter2hunter2»:19000:0"],

  ["AWS' access key", "aws_access_key_id = «AK·IAQWERTYUIOPASDFGH»\n"],
  ["AWS' secret key", `aws_secret_access_key = «${HEX.slice(0, 40)}»\n`],
  ["Azure's storage key", `AccountName=a;AccountKey=«${HEX}==»;x`],
  ["Google's API key", `?x=«AI·za${HEX.slice(0, 35)}»&y`],
  ["GitHub's token", `remote: «gh·p_${HEX.slice(0, 36)}» x`],
  ["GitLab's token", `remote: «gl·pat-${HEX.slice(0, 20)}» x`],
  ["npm's token", `remote: «np·m_${HEX.slice(0, 36)}» x`],
  ["Docker's token", `remote: «dc·kr_pat_${HEX.slice(0, 27)}» x`],
  ["Slack's token", "remote: «xo·xb-123456789012-abcdefabcdef» x"],
  ["Slack's webhook", "curl «https://hooks.sl·ack.com/services/T0AAAAAAA/B0AAAAAAA/abcdefabcdef» x"],
  ["Stripe's key", `remote: «sk_li·ve_${HEX.slice(0, 24)}» x`],
  ["SendGrid's key", `remote: «S·G.${HEX.slice(0, 22)}.${HEX.slice(0, 43)}» x`],
  ["Vault's token", `remote: «hv·s.${"a1".repeat(46)}» x`],
];

/** Returns the text before the secret, the secret, and the text after it. */
const split = (marked: string): readonly string[] => marked.replaceAll("·", "").split(/[«»]/);

test.each(SECRETS)("redacts %s and keeps the text around it", (_kind, marked) => {
  const [before = "", secret = "", after = ""] = split(marked);
  const { text, secretCount } = finder.redact(before + secret + after);
  expect(text.replace(/\[secret left out: [\w -]+\]/, "«»")).toBe(`${before}«»${after}`);
  expect(secretCount).toBe(1);
  expect(finder.redact(text)).toEqual({ text, secretCount: 0 });
});

test("redacts several secrets in one line", () => {
  const token = `glpat-${HEX.slice(0, 20)}`;
  expect(finder.redact(`https://${token}:hunter2@a mysql --password=hunter2 -p hunter2`).text).toBe(
    "https://[secret left out: gitlab]:[secret left out: password]@a mysql --password=[secret left out: named a secret] -p [secret left out: password]",
  );
});

test.each([
  ["a certificate", CERTIFICATE],
  ["a certificate in base64", `certificate-authority-data: ${inBase64(CERTIFICATE)}`],
  ["a public key", `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${"a".repeat(43)} root@n1`],
  [
    "etcd's cluster token, which is no secret",
    "--initial-cluster-token=etcd-cluster ETCD_INITIAL_CLUSTER_TOKEN=x --auth-token=simple --auth-token jwt,pub-key=/a",
  ],
  ["the path of a key", "ETCDCTL_KEY=/home/n1/client.key --key /home/n1/client.key --password ~/p TOKEN=./t"],
  ["a variable of the shell", 'TOKEN="$(cat t)" PASSWORD=$1 SECRET=${x} curl -u "$USER:$PASS" -u root:$PASS -b "$JAR"'],
  ["a blank to fill in", "--token <token> --password [password] microk8s join <address>:25000/<token>"],
  ["what etcdctl says of keys", '"Key" : "a"\nkey=abc\n{"key":"Zm9v","kvs":[]}'],
  ["a member and its id", "8e9e05c52164694d, started, n1, https://127.0.50.1:2380, https://127.0.50.1:2379, false"],
  [
    "a snapshot's state",
    '{"hash":3758216742,"revision":123456,"totalKey":1024,"totalSize":20480,"version":"3.6.0"}\nsha256:' + HEX,
  ],
  ["kubeadm's hash of a certificate", `--discovery-token-ca-cert-hash sha256:${HEX}`],
  ["a digest and a path", `${HEX}  /var/lib/etcd/member/snap/0000000000000002-00000000000186a4.snap`],
  ["an image", `quay.io:5000/coreos/etcd:v3.5.21@sha256:${HEX}`],
  [
    "an endpoint in etcd's log",
    String.raw`"endpoint":"https://10.0.0.1:2379","caller":"v3@v3.6.0/a.go" \"https://10.0.0.1:2379\",\"a@b\"`,
  ],
  ["a uuid", "machine-id 6f1ed002-ab5d-4b3a-9d5c-0123456789ab, boot 6f1ed002ab5d4b3a9d5c0123456789ab"],
  [
    "keys of a drill in base64",
    '{"kvs":[{"key":"ZHJpbGwvMDAwMDAx","create_revision":5,"value":"MDEyMzQ1Njc4OWFiY2RlZg=="}]}',
  ],
  [
    "what kubectl lists",
    "NAME                        TYPE                                  DATA   AGE\ndefault-token-x7k2p         kubernetes.io/service-account-token   3      5d\npod/coredns-7db6d8ff4d-abcde   1/1   Running   0   3m2s",
  ],
  [
    "users and groups",
    "docker run -u 1000:1000 a; journalctl -u etcd; date -u +%H:%M; ssh -p 22 n1; mkdir -p a; ps -o user:20",
  ],
  [
    "addresses",
    "etcd -p 2379:2379 --listen-peer-urls=https://10.0.0.1:2380 http://[::1]:2379 root@n1:/tmp scp -P 22 a n1:b",
  ],
  ["a count of passed tests", "pass: 12, fail: 0, bypass=1, 5 passed"],
  ["a new ConfigMap", "kubectl create configmap before-the-backup --from-literal=made='by the runbook'"],
  ["an empty password", "PASSWORD= x\npassword: ''\n"],
  ["a setting from a variable", 'aws configure set aws_secret_access_key "$KEY"; aws configure set region eu-west-1'],
  ["names without values", "unset API_TOKEN S3_SECRET; export API_TOKEN S3_BUCKET; join $API_TOKEN server-01"],
  ["a secret's name in a message", "API_TOKEN missing: set API_TOKEN to yours"],
  ["a Secret's name and a token's file", "kubectl get secret etcd-client-1; scp join_token root@10.0.0.2:/tmp"],
  ["a count of tokens", "tokens: 5\nsecrets=3"],
  ["prose", "the token of the cluster, a secret: no"],
])("does not redact %s", (_what, text) => {
  expect(finder.redact(text)).toEqual({ text, secretCount: 0 });
});

test("redacts the values of secret variables, in text and in bytes", () => {
  const known = secretFinder(
    secretValues({
      CI_TOKEN: "grüße-dich",
      A_KEY: "/etc/key",
      B_KEY: "k3y-of-b",
      PASSWORD: "abc",
      HOME: "/home/me",
      ETCD_INITIAL_CLUSTER_TOKEN: "etcd-cluster",
    }),
  );

  expect(known.redact("x grüße-dich k3y-of-b /etc/key abc /home/me etcd-cluster")).toEqual({
    text: "x [secret left out: value of a variable] [secret left out: value of a variable] /etc/key abc /home/me etcd-cluster",
    secretCount: 2,
  });

  const bytes = Buffer.from("x grüße-dich").toString("latin1");
  expect(known.redact(bytes, "latin1").text).toBe("x [secret left out: value of a variable]");
});

describe("streamRedactor", () => {
  const redactInChunks = (
    bytes: Buffer,
    chunkBytes: number,
    secrets = finder,
  ): { text: Buffer; secretCount: number } => {
    const stream = streamRedactor(secrets);
    const parts: Buffer[] = [];
    for (let offset = 0; offset < bytes.length; offset += chunkBytes) {
      parts.push(stream.write(bytes.subarray(offset, offset + chunkBytes)));
    }
    parts.push(stream.end());
    return { text: Buffer.concat(parts), secretCount: stream.redactionCount() };
  };
  const known = secretFinder(secretValues({ MY_TOKEN: "value-of-the-variable" }));
  const part = fc.oneof(
    fc
      .constantFrom("value-of-the-variable", ...SECRETS.map(([, marked]) => split(marked).join("")))
      .map((text) => Buffer.from(`\n${text}\n`)),
    fc.uint8Array({ maxLength: 400 }).map((bytes) => Buffer.from(bytes)),
    fc
      .constantFrom("x".repeat(9000), "line\n".repeat(3000), "\n", "y ".repeat(20_000))
      .map((text) => Buffer.from(text)),
  );

  test.each(SECRETS)("redacts %s when a flush falls within it", (_kind, marked) => {
    const text = split(marked).join("");
    for (const share of [0.2, 0.4, 0.6, 0.8]) {
      // The first flush writes all but the last SECRET_MAX_CHARACTERS.
      const behind = SECRET_MAX_CHARACTERS - Math.round(text.length * share);
      const line = Buffer.from(`${"y ".repeat(500)}${text}${" y".repeat(behind).slice(0, behind)}`);
      const expected = finder.redact(line.toString("latin1"), "latin1");
      const streamed = redactInChunks(line, 1000 + text.length + behind);
      expect(streamed.text.toString("latin1")).toBe(expected.text);
    }
  });

  test("redacts the same secrets for any chunk size", () => {
    fc.assert(
      fc.property(
        fc.array(part, { maxLength: 8 }),
        fc.constantFrom(1, 7, 63, 1000, 8191, 65_536),
        (parts, chunkBytes) => {
          const bytes = Buffer.concat(parts);
          const expected = known.redact(bytes.toString("latin1"), "latin1");
          const streamed = redactInChunks(bytes, Math.max(chunkBytes, Math.ceil(bytes.length / 2000)), known);
          expect(streamed.text.toString("latin1")).toBe(expected.text);
          expect(streamed.secretCount).toBe(expected.secretCount);
          expect(streamed.text.toString()).not.toMatch(/hunter2|MIIEvQ|value-of-the-variable/);
        },
      ),
      { numRuns: 200 },
    );
  });

  test("passes other bytes through unchanged", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 3000 }), fc.integer({ min: 1, max: 500 }), (bytes, chunkBytes) => {
        const plain = Buffer.from(bytes.filter((byte) => byte < 0x30 || byte > 0x7f));
        expect(redactInChunks(plain, chunkBytes)).toEqual({ text: plain, secretCount: 0 });
      }),
    );
  });

  test("limits its buffer for an unterminated key in an endless line", () => {
    const stream = streamRedactor(finder);
    let writtenBytes = 0;
    const chunk = Buffer.alloc(100_000, "A");
    stream.write(Buffer.from(pem("", "").slice(0, 27)));

    for (let turn = 1; turn <= 20; turn++) {
      writtenBytes += stream.write(chunk).length;
      expect(turn * chunk.length - writtenBytes).toBeLessThan(50_000);
    }
  });
});

test.for(["ab:", "abc:", "root:"])("redacts a known value in the base64 of %s and that value", (prefix) => {
  const password = "made-up-hunter2";

  const { text } = secretFinder([password]).redact(inBase64(`${prefix}${password}\n`));

  expect(text).toMatch(/^.{4,7}\[secret left out: [\w ]+\].{1,4}$/);
});

test.for([
  ["set -x", String.raw`+ login 'it'\''s a (long) phrase'`],
  ["printf %q", String.raw`it\'s\ a\ \(long\)\ phrase`],
])("redacts a known secret that %s has quoted", ([, line = ""]) => {
  const secrets = secretFinder(["it's a (long) phrase"]);

  expect(secrets.redact(line).text).not.toContain("phrase");
});
