/** The members' certificates have expired, and the CA's key is at hand. */
import { defineDrill, etcd, expireCertificates } from "drillbook";

export default defineDrill({
  title: "the certificates of all etcd members have expired",
  proves: "that the runbook renews the certificates, and no acknowledged write is lost",
  cluster: etcd({ authorityKey: "with-members" }),
  needs: ["openssl"],
  fault: expireCertificates(),
  objectives: { rto: "2m", rpo: "0s" },
});
