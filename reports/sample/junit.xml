<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="36" failures="0" errors="0" skipped="1">
  <testsuite name="etcd-quorum-loss" timestamp="2027-01-05T08:10:30.983Z" time="24.283" tests="36" failures="0" errors="0" skipped="1">
    <properties>
      <property name="run" value="20270105T081029Z-etcd-quorum-loss-8d4e"/>
      <property name="seed" value="3904227503"/>
      <property name="recovery time" value="24.3 s (RTO 2m)"/>
      <property name="data loss" value="0 of 838 writes (RPO 0s)"/>
      <property name="writes possible again" value="8.2 s"/>
      <property name="full recovery" value="24.1 to 24.3 s"/>
      <property name="runbook ended" value="24.5 s after the fault"/>
      <property name="time by phase" value="fault to first error 0.0 s + time to detect 3.0 s + wait for first step 0.0 s + runbook 21.2 s + stabilizing 0.0 s"/>
      <property name="not included" value="the time that people need to respond"/>
      <property name="data" value="119 kB before the fault; 50 writes/s"/>
      <property name="acknowledged writes lost" value="0 of 838"/>
      <property name="other writes" value="913 refused; 258 had an unknown outcome, of which 10 took effect. These never count as lost"/>
      <property name="slowest steps" value="4. Take the flag out again (line 108) 8.13 s; 6. Add the first replacement (line 158) 7.07 s; 1. Confirm that this is the disaster (line 49) 2.01 s"/>
      <property name="checks" value="34 passed, 1 skipped"/>
    </properties>
    <testcase classname="etcd-quorum-loss" name="verdict" time="24.283">
      <system-out><![CDATA[passed: Recovered in 24.3 s with no data loss.
commands: 56 of 56 commands ran as written.
environment: etcd 3.6.14, default configuration, single host
note: The cluster accepted writes again 8.2 s after the fault, but was then down for another 8.2 s. Its last outage ended 16.4 s after the fault.
etcd loses its majority for good and is recovered from the one survivor]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="steady-before-fault">
      <system-out><![CDATA[passed: The cluster had been healthy for 5.00 s or more before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="workload-adequate">
      <system-out><![CDATA[passed: 291 writes were acknowledged in the warm-up, the last one 1 ms before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="fault-confirmed">
      <system-out><![CDATA[passed: The probes saw the fault's 4 symptoms after the injection, but not before.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-interference">
      <system-out><![CDATA[passed: The runbook started or stopped processes 6 times during the recovery, and Drillbook never did.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-leftovers">
      <system-out><![CDATA[passed: The run left nothing behind on the host.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="commands-known">
      <system-out><![CDATA[passed: Checked the runbook's subcommands and flags against --help.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="roles-bound">
      <system-out><![CDATA[passed: survivor is n2, replacement-1 is n1, replacement-2 is n3.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="every-step-ran">
      <system-out><![CDATA[passed: All steps of the runbook ran, and none failed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="converged">
      <system-out><![CDATA[passed: The cluster stayed healthy for 5.00 s.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="every-member-writes">
      <system-out><![CDATA[passed: Every member acknowledged writes after the recovery and after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="timing-reliable">
      <system-out><![CDATA[passed: The measured recovery time is a reliable upper bound. Drillbook stalled for at most 23 ms.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="recovery-time-within-objective">
      <system-out><![CDATA[passed: The recovery took 24.1 to 24.3 s; the RTO is 2m.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="read-back-complete">
      <system-out><![CDATA[passed: Drillbook read all data from every member, after the recovery and after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="acknowledged-writes-kept">
      <system-out><![CDATA[passed: All 838 acknowledged writes are present on every member. The 15 items from before the drill are also present.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-stale-values">
      <system-out><![CDATA[passed: No member has a value that was overwritten, deleted or never written. 10 of 258 writes without a reply were applied, which is allowed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-duplicate-writes">
      <system-out><![CDATA[passed: Every acknowledged put is stored at its original revision, and no put was applied twice.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="transactions-atomic">
      <system-out><![CDATA[passed: All 65 acknowledged transactions over several keys are atomic.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="loss-within-objective">
      <system-out><![CDATA[passed: 0 acknowledged writes are lost (0.0 s of data); the RPO is 0s.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="linearizable">
      <system-out><![CDATA[passed: The reads of 113 keys are linearizable, per key and per transaction; the order across unrelated keys was not checked.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="members-agree">
      <system-out><![CDATA[passed: All 3 members have the same data, key by key and by their own hashes.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="restart-keeps-data">
      <system-out><![CDATA[passed: Every member kept its data across the restart, key by key.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="revision-monotonic">
      <system-out><![CDATA[passed: All 747 revisions are in order; the 456 after the runbook began are above the previous maximum, 572.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="membership-as-promised">
      <system-out><![CDATA[passed: Every member lists 3 voters with their nodes' addresses.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="cluster-id-as-promised">
      <system-out><![CDATA[passed: The cluster id was kept, as every member reports.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="member-lists-agree">
      <system-out><![CDATA[passed: All members reported the same ids, names and peer addresses after the recovery and after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="member-names-unique">
      <system-out><![CDATA[passed: Every member has a unique name.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-learner">
      <system-out><![CDATA[passed: No member listed a learner after the recovery or after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-alarm">
      <system-out><![CDATA[passed: No member reported an alarm after the recovery or after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="quota-as-promised">
      <system-out><![CDATA[passed: Every member has the same quota as before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="configuration-kept">
      <system-out><![CDATA[passed: Every member has the settings from before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="survives-rolling-restart">
      <system-out><![CDATA[passed: Each member was rebooted in turn, and the same cluster became healthy again with the same members.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="watches-complete">
      <system-out><![CDATA[passed: 3 watchers received 2448 changes in order, without duplicates or gaps. watcher-n1 lost its connection 1 time, was refused 69 times and resumed. watcher-n2 lost its connection 2 times, was refused 10 times and resumed. watcher-n3 lost its connection 1 time, was refused 96 times and resumed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-fatal-log-line">
      <system-out><![CDATA[passed: No fatal line or panic in the logs of 3 members after the recovery.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="old-data-cannot-rejoin">
      <system-out><![CDATA[passed: The old member on n1 was refused, as its log shows. The other members were not affected.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="can-be-upgraded">
      <skipped/>
      <system-out><![CDATA[skipped: Upgrade not checked: the next minor version is not installed. To install it for all drills, run `npx --no-install drillbook run etcd-quorum-loss --upgrade` once.]]></system-out>
    </testcase>
  </testsuite>
</testsuites>