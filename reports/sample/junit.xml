<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="36" failures="0" errors="0" skipped="0">
  <testsuite name="etcd-quorum-loss" timestamp="2027-01-01T07:25:43.860Z" time="36.334719" tests="36" failures="0" errors="0" skipped="0">
    <properties>
      <property name="run" value="20270101T072535Z-etcd-quorum-loss-6d1e"/>
      <property name="seed" value="3735759639"/>
      <property name="writes possible again" value="8.8 s"/>
      <property name="full recovery" value="36.1 to 36.4 s (RTO 2m: met)"/>
      <property name="runbook ended" value="36.9 s after the fault"/>
      <property name="time by phase" value="fault to first error 0.0 s + Drillbook's wait for the alert 3.1 s + wait for first step 0.1 s + runbook 33.1 s + settling 0.0 s"/>
      <property name="not included" value="the time that people need to react"/>
      <property name="data" value="152 kB; 50 writes/s"/>
      <property name="acknowledged writes lost" value="0 of 1,358 (RPO 0s: met)"/>
      <property name="other writes" value="1,120 refused; 429 got no reply, of which 36 took effect. These never count as lost"/>
      <property name="slowest steps" value="4. Take the flag out again (line 108) 9.17 s; 6. Add the first replacement (line 158) 7.71 s; 7. Add the second replacement (line 192) 7.22 s"/>
      <property name="checks" value="35 of 35 passed"/>
    </properties>
    <testcase classname="etcd-quorum-loss" name="verdict" time="36.334719">
      <system-out><![CDATA[passed: Recovered in 36.4 s with no data loss.
commands: 58 of 58 commands ran as written.
environment: etcd 3.6.14, default configuration, single host
drift: 2 settings and 2 paths changed; see the report
timing: Writes were stable after 18.9 s. They had resumed earlier, but stopped again for 9.7 s.
etcd loses its majority for good and is recovered from the one survivor]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="steady-before-fault">
      <system-out><![CDATA[passed: The cluster had been steady for 5.00 s or more before the injection.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="workload-adequate">
      <system-out><![CDATA[passed: 365 writes were acknowledged in the warm-up, the last one 9 ms before the injection.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="fault-confirmed">
      <system-out><![CDATA[passed: The probes saw all 4 symptoms of the fault after the injection, and none before.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-interference">
      <system-out><![CDATA[passed: The runbook started or stopped processes 6 times during the recovery, the harness never.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-leftovers">
      <system-out><![CDATA[passed: Nothing of the run was left behind.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="commands-known">
      <system-out><![CDATA[passed: All 21 commands match their program's --help.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="roles-bound">
      <system-out><![CDATA[passed: survivor is n3, replacement-1 is n1, replacement-2 is n2.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="every-step-ran">
      <system-out><![CDATA[passed: All 58 steps ran, and none failed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="converged">
      <system-out><![CDATA[passed: Steady state held for 5.00 s.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="every-member-writes">
      <system-out><![CDATA[passed: Each of 3 members acknowledged writes after the recovery and after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="timing-reliable">
      <system-out><![CDATA[passed: The recovery took no longer than measured. The harness stalled for at most 56 ms.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="recovery-time-within-objective">
      <system-out><![CDATA[passed: The recovery took 36.1 to 36.4 s; the objective is 2m.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="read-back-complete">
      <system-out><![CDATA[passed: All 3 members were read back twice.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="acknowledged-writes-kept">
      <system-out><![CDATA[passed: All 1358 acknowledged writes are present on every member. So are the 15 items from before the drill.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-stale-values">
      <system-out><![CDATA[passed: No member holds a replaced, deleted or foreign value. 36 of 429 writes without a reply were applied, which is allowed.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-duplicate-writes">
      <system-out><![CDATA[passed: Every acknowledged put is stored at its original revision, and no put was applied twice.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="transactions-atomic">
      <system-out><![CDATA[passed: All 117 acknowledged transactions over several keys are atomic.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="loss-within-objective">
      <system-out><![CDATA[passed: 0 acknowledged writes are lost (0.0 s of data); the RPO is 0s.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="linearizable">
      <system-out><![CDATA[passed: The reads of 153 keys are linearizable, per key and per transaction; the order across unrelated keys was not checked.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="members-agree">
      <system-out><![CDATA[passed: All 3 members have the same data, key by key and by their own hashes.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="restart-keeps-data">
      <system-out><![CDATA[passed: All 3 members kept their data over the restart, key by key.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="revision-monotonic">
      <system-out><![CDATA[passed: All 1184 revisions are in order; the 819 after the runbook began are above the previous maximum, 839.]]></system-out>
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
      <system-out><![CDATA[passed: All 3 member names are unique.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-learner">
      <system-out><![CDATA[passed: No member listed a learner after the recovery or after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-alarm">
      <system-out><![CDATA[passed: No member reported an alarm after the recovery or after the restart.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="quota-as-promised">
      <system-out><![CDATA[passed: All 3 members have the quota that they had before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="configuration-kept">
      <system-out><![CDATA[passed: Every member has the settings from before the fault.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="survives-rolling-restart">
      <system-out><![CDATA[passed: All 3 members were rebooted in turn; the same members in the same cluster were steady again.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="watches-complete">
      <system-out><![CDATA[passed: 3 watchers received 3945 changes in order, each once and none left out. watcher-n3 lost its connection 2 times, was refused 13 times and went on. watcher-n1 lost its connection 1 time, was refused 84 times and went on. watcher-n2 lost its connection 1 time, was refused 116 times and went on.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="no-fatal-log-line">
      <system-out><![CDATA[passed: No fatal line or panic in the logs of 3 members after the recovery.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="old-data-cannot-rejoin">
      <system-out><![CDATA[passed: The old data of n1 was refused, as its log shows. The other members were not affected.]]></system-out>
    </testcase>
    <testcase classname="etcd-quorum-loss" name="can-be-upgraded">
      <system-out><![CDATA[passed: etcd 3.7.3 started on the data of 3 members and accepted a write through each.]]></system-out>
    </testcase>
  </testsuite>
</testsuites>