<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="36" failures="0" errors="0" skipped="0">
  <testsuite name="etcd-quorum-loss-snapshot-restore.live-member" timestamp="2027-01-09T06:31:40.949Z" time="6.394" tests="36" failures="0" errors="0" skipped="0">
    <properties>
      <property name="run" value="20270109T063138Z-etcd-quorum-loss-snapshot-restore.live-member-f9e5"/>
      <property name="seed" value="681308205"/>
      <property name="recovery time" value="6.4 s (RTO 80s)"/>
      <property name="data loss" value="0 of 655 writes (RPO 0s)"/>
      <property name="writes possible again" value="6.4 s"/>
      <property name="full recovery" value="6.0 to 6.4 s"/>
      <property name="runbook ended" value="6.7 s after the fault"/>
      <property name="time by phase" value="fault to first error 0.0 s + time to detect 3.2 s + wait for first step 0.0 s + runbook 3.2 s + stabilizing 0.0 s"/>
      <property name="not included" value="the time that people need to respond"/>
      <property name="data" value="115 kB before the fault; 50 writes/s"/>
      <property name="acknowledged writes lost" value="0 of 655"/>
      <property name="other writes" value="275 refused; 76 had an unknown outcome, of which 0 took effect. These never count as lost"/>
      <property name="slowest steps" value="3. Stop every member (line 60) 1.14 s; 4. Restore the snapshot on every member (line 77) 0.51 s; 5. Start every member (line 105) 0.26 s"/>
      <property name="checks" value="35 passed"/>
    </properties>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="verdict" time="6.394">
      <system-out><![CDATA[passed: Recovered in 6.4 s with no data loss.
commands: 19 of 19 commands ran as written.
environment: etcd 3.6.14, default configuration, single host
etcd loses quorum and is restored from a snapshot of the surviving member]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="steady-before-fault">
      <system-out><![CDATA[passed: The cluster had been healthy for 5.00 s or more before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="workload-adequate">
      <system-out><![CDATA[passed: 281 writes were acknowledged in the warm-up, the last one 10 ms before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="fault-confirmed">
      <system-out><![CDATA[passed: The probes saw the fault's 4 symptoms after the injection, but not before.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="no-interference">
      <system-out><![CDATA[passed: The runbook started or stopped processes 4 times during the recovery, and Drillbook never did.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="no-leftovers">
      <system-out><![CDATA[passed: The run left nothing behind on the host.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="commands-known">
      <system-out><![CDATA[passed: Checked the runbook's subcommands and flags against --help.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="roles-bound">
      <system-out><![CDATA[passed: survivor is n3, replacement-1 is n1, replacement-2 is n2.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="every-step-ran">
      <system-out><![CDATA[passed: All steps of the runbook ran, and none failed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="converged">
      <system-out><![CDATA[passed: The cluster stayed healthy for 5.00 s.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="every-member-writes">
      <system-out><![CDATA[passed: Every member acknowledged writes after the recovery and after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="timing-reliable">
      <system-out><![CDATA[passed: The measured times are reliable. Drillbook stalled for at most 34 ms.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="recovery-time-within-objective">
      <system-out><![CDATA[passed: The recovery took 6.0 to 6.4 s; the RTO is 80s.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="read-back-complete">
      <system-out><![CDATA[passed: Drillbook read all data from every member, after the recovery and after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="acknowledged-writes-kept">
      <system-out><![CDATA[passed: All 655 acknowledged writes are present on every member. The 15 items from before the drill are also present.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="no-stale-values">
      <system-out><![CDATA[passed: No member has a value that was overwritten, deleted or never written. 0 of 76 writes without a reply were applied, which is allowed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="no-duplicate-writes">
      <system-out><![CDATA[passed: Every acknowledged put is stored at its original revision, and no put was applied twice.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="transactions-atomic">
      <system-out><![CDATA[passed: All 47 acknowledged transactions over several keys are atomic.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="loss-within-objective">
      <system-out><![CDATA[passed: 0 acknowledged writes are lost (0.0 s of data); the RPO is 0s.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="linearizable">
      <system-out><![CDATA[passed: The reads of 115 keys are linearizable, per key and per transaction; the order across unrelated keys was not checked.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="members-agree">
      <system-out><![CDATA[passed: All 3 members have the same data, key by key and by their own hashes.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="restart-keeps-data">
      <system-out><![CDATA[passed: Every member kept its data across the restart, key by key.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="revision-monotonic">
      <system-out><![CDATA[passed: All 586 revisions are in order; the 305 after the runbook began are above the previous maximum, 577.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="membership-as-promised">
      <system-out><![CDATA[passed: Every member lists 3 voters with their nodes' addresses.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="cluster-id-as-promised">
      <system-out><![CDATA[passed: The cluster id was changed, as every member reports.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="member-lists-agree">
      <system-out><![CDATA[passed: All members reported the same ids, names and peer addresses after the recovery and after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="member-names-unique">
      <system-out><![CDATA[passed: Every member has a unique name.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="no-learner">
      <system-out><![CDATA[passed: No member listed a learner after the recovery or after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="no-alarm">
      <system-out><![CDATA[passed: No member reported an alarm after the recovery or after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="quota-as-promised">
      <system-out><![CDATA[passed: Every member has the same quota as before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="configuration-kept">
      <system-out><![CDATA[passed: Every member has the settings from before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="survives-rolling-restart">
      <system-out><![CDATA[passed: Each member was rebooted in turn, and the same cluster became healthy again with the same members.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="watches-complete">
      <system-out><![CDATA[passed: 3 watchers received 1905 changes in order, without duplicates or gaps. watcher-n2 lost its connection 1 time, was refused 24 times and resumed. watcher-n3 lost its connection 1 time, was refused 9 times and resumed. watcher-n1 lost its connection 1 time, was refused 23 times and resumed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="no-fatal-log-line">
      <system-out><![CDATA[passed: No fatal line or panic in the logs of 3 members after the recovery.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="old-data-cannot-rejoin">
      <system-out><![CDATA[passed: The old member on n1 was refused, as its log shows. The other members were not affected.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss-snapshot-restore.live-member" name="new-member-gets-data">
      <system-out><![CDATA[passed: A new member joined, and got all 411 keys.]]></system-out>
    </testcase>
  </testsuite>
</testsuites>