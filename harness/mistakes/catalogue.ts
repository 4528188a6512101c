/** All known mistakes. A verdict names them in this order, so causes stand before their consequences. */
import { addressLost } from "./address-lost.ts";
import { alarmLeft } from "./alarm-left.ts";
import { apiServerRunning } from "./api-server-running.ts";
import { authLeftOff } from "./auth-left-off.ts";
import { backupOnLostDisk } from "./backup-on-lost-disk.ts";
import { certificateForOldAddress } from "./certificate-for-old-address.ts";
import { certificateNotRenewed } from "./certificate-not-renewed.ts";
import { componentChanged } from "./component-changed.ts";
import { dataInTmp } from "./data-in-tmp.ts";
import { differentSnapshots } from "./different-snapshots.ts";
import { differentTokens } from "./different-tokens.ts";
import { forceNewClusterKept } from "./force-new-cluster-kept.ts";
import { forcedWrongMember } from "./forced-wrong-member.ts";
import { identityCopied } from "./identity-copied.ts";
import { identityOfNewInstall } from "./identity-of-new-install.ts";
import { jobStopped } from "./job-stopped.ts";
import { joinsAsNew } from "./joins-as-new.ts";
import { keysDeleted } from "./keys-deleted.ts";
import { kubeletsNotRestarted } from "./kubelets-not-restarted.ts";
import { learnerLeft } from "./learner-left.ts";
import { leftDisabled } from "./left-disabled.ts";
import { leftStopped } from "./left-stopped.ts";
import { memberNotAdded } from "./member-not-added.ts";
import { memberNotRemoved } from "./member-not-removed.ts";
import { memberNotStarted } from "./member-not-started.ts";
import type { Mistake } from "./mistake.ts";
import { needsQuorum } from "./needs-quorum.ts";
import { noMemberFlags } from "./no-member-flags.ts";
import { noRevisionBump } from "./no-revision-bump.ts";
import { noUsableBackup } from "./no-usable-backup.ts";
import { noWaitForEtcd } from "./no-wait-for-etcd.ts";
import { notASnapshot } from "./not-a-snapshot.ts";
import { notReloaded } from "./not-reloaded.ts";
import { notRestarted } from "./not-restarted.ts";
import { oldAddressKept } from "./old-address-kept.ts";
import { oldDataKept } from "./old-data-kept.ts";
import { oldMemberListed } from "./old-member-listed.ts";
import { olderBackup } from "./older-backup.ts";
import { oneMemberRestored } from "./one-member-restored.ts";
import { openToOthers } from "./open-to-others.ts";
import { ownClusterTookWrites } from "./own-cluster-took-writes.ts";
import { peerUrlNotUpdated } from "./peer-url-not-updated.ts";
import { pkiLost } from "./pki-lost.ts";
import { restoreIntoLiveFolder } from "./restore-into-live-folder.ts";
import { restoreNotUsed } from "./restore-not-used.ts";
import { revisionReset } from "./revision-reset.ts";
import { secretOnWorker } from "./secret-on-worker.ts";
import { segmentsMixed } from "./segments-mixed.ts";
import { settingChanged } from "./setting-changed.ts";
import { settingIgnored } from "./setting-ignored.ts";
import { skipHashCheck } from "./skip-hash-check.ts";
import { staleBackup } from "./stale-backup.ts";
import { staleCopy } from "./stale-copy.ts";
import { staleSource } from "./stale-source.ts";
import { startedByHand } from "./started-by-hand.ts";
import { startedEmpty } from "./started-empty.ts";
import { unreadableKey } from "./unreadable-key.ts";
import { waitsForQuorum } from "./waits-for-quorum.ts";
import { wrongCertificate } from "./wrong-certificate.ts";
import { wrongInitialCluster } from "./wrong-initial-cluster.ts";
import { wrongMemberFlags } from "./wrong-member-flags.ts";
import { wrongMemberRemoved } from "./wrong-member-removed.ts";
import { wrongOwner } from "./wrong-owner.ts";
import { wrongPeerUrl } from "./wrong-peer-url.ts";

export const MISTAKES: readonly Mistake[] = [
  // The backup
  noUsableBackup,
  backupOnLostDisk,
  notASnapshot,
  staleCopy,
  olderBackup,
  pkiLost,

  // What a member starts with
  wrongMemberRemoved,
  notReloaded,
  settingIgnored,
  notRestarted,
  restoreIntoLiveFolder,
  restoreNotUsed,
  startedEmpty,
  wrongOwner,
  unreadableKey,
  oldAddressKept,
  certificateForOldAddress,
  wrongCertificate,
  certificateNotRenewed,

  // The restored or copied data
  noMemberFlags,
  wrongMemberFlags,
  differentTokens,
  differentSnapshots,
  oneMemberRestored,
  staleBackup,
  identityCopied,
  identityOfNewInstall,
  ownClusterTookWrites,
  staleSource,
  segmentsMixed,
  forcedWrongMember,

  // Joining the cluster
  oldDataKept,
  oldMemberListed,
  memberNotAdded,
  peerUrlNotUpdated,
  wrongPeerUrl,
  joinsAsNew,
  wrongInitialCluster,
  learnerLeft,

  // Coming back
  waitsForQuorum,
  needsQuorum,
  memberNotStarted,
  memberNotRemoved,
  leftStopped,
  alarmLeft,
  keysDeleted,
  noRevisionBump,
  revisionReset,
  skipHashCheck,
  apiServerRunning,
  kubeletsNotRestarted,
  noWaitForEtcd,

  // What is left behind
  forceNewClusterKept,
  dataInTmp,
  startedByHand,
  leftDisabled,
  authLeftOff,
  settingChanged,
  componentChanged,
  addressLost,
  jobStopped,
  openToOthers,
  secretOnWorker,
];
