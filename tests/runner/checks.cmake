# The tests that are no GoogleTest programs. Each counts as one, and passes by its exit code. They need the release
# build, and find its programs in PATH. suites.cmake has declare(), part() and nightly().

# Tests in Python declare themselves (tests/rig/tiers.py).
execute_process(COMMAND python3 -B -m rig.discover WORKING_DIRECTORY ${source}/tests OUTPUT_VARIABLE discovered
                COMMAND_ERROR_IS_FATAL ANY)
cmake_language(EVAL CODE "${discovered}")

# The Jepsen runs of the gate: kills, partitions, a hung disk and a power loss, each with another workload.
foreach(cell watch-kill+lag-3 txn-halves+slow-disk-3 register-hang-disk-3 append-power-loss-all-3)
  declare(runs.${cell} gate COST 90 RUN holdfast-jepsen suite ci --only ${cell} --time-scale 2 --out build/jepsen/${cell})
endforeach()
declare(runs.ci all ALONE RUN holdfast-jepsen suite ci --jobs 2 --out build/jepsen/ci)

# sim_test has the seeds below these, all of them only with --all.
declare(diagnoses ci COMPUTES COST 100 RUN holdfast-sim --diagnoses --seeds 201..400)
declare(outages ci COMPUTES COST 20 RUN holdfast-sim --outages --seeds 1..40)

declare(released.upgrade gate COST 90 RUN tests/released/upgrade)
declare(released.upgrade-from-1 ci COST 90 RUN tests/released/upgrade --from 1)
declare(released.archives ci COST 90 RUN tests/released/check --newest)
declare(released.older-archives all COST 90 RUN tests/released/check --older)
declare(released.format-1 ci COST 90 RUN tests/released/format-1/check)
declare(released.old-rules ci RUN tests/released/old-rules/check)
declare(released.surface ci COST 90 RUN tests/released/surface --check)

# It configures the build again, so nothing else may use that meanwhile.
declare(installed ci ALONE RUN scripts/check-package)
declare(docs.reference ci RUN scripts/reference --check)
declare(docs.demo all ALONE RUN python3 scripts/differences.py)
declare(docs.chapters all ALONE RUN tests/runner/may-be-late docs.chapters scripts/check-readme --chapters)
declare(docs.chapters-slowly all ALONE
        RUN tests/runner/may-be-late docs.chapters-slowly scripts/check-readme --chapters --slowly)
declare(docs.readme all ALONE RUN tests/runner/may-be-late docs.readme scripts/check-readme)

declare(style.format ci COMPUTES RUN
        bash -o pipefail -c "git ls-files -z '*.h' '*.cc' |
        PATH=$PATH:build/tools/formatter/bin xargs -0 clang-format-14 --dry-run -Werror")
declare(style.continuations ci RUN tests/tidy/continuations)
declare(style.lint ci ALONE RUN scripts/lint --last 6)
declare(mutants all ALONE RUN tests/mutants/run --check)

declare(page.live all ALONE RUN tests/runner/may-be-late page.live scripts/page)
# With empty caches these compile much.
set_tests_properties(style.lint mutants PROPERTIES TIMEOUT 3600)

# The parts of `scripts/test --all`, in the order in which they run. Tests that none names form the part `rest`.
part(simulator 8 sim)
part(ci 14 tier:ci)
part(cluster 15 cluster)
part(operations 9 operations library)
part(rehearsals 4 rehearsals)
part(commands 9 commands)
part(jepsen 9 runs)
part(docs 15 docs page)

# The parts of scripts/nightly, in the order in which they run.
set(day "$(date +%-j)")
set(go go:tests/tools)
set(hosts root /dev/net/tun ${go} setup:resilience)
set(packages build/packages/SHA256SUMS)

# --seconds counts for each kind of attack.
nightly(fuzz 200 "holdfast-fuzz --seconds 1800 --seed ${day}" SHORT 3 "holdfast-fuzz --seconds 20 --seed ${day}")
nightly(simulator 830 "holdfast-sim --seeds 1..100000 --jobs 2" SHORT 3 "holdfast-sim --seeds 1..300 --jobs 2")
nightly(drawn-worlds 8 "holdfast-sim --seeds 1..5000 --short --worlds drawn --jobs 2"
        SHORT 1 "holdfast-sim --seeds 1..300 --short --worlds drawn --jobs 2")
set(searches "holdfast-explore --list paired | xargs -P2 -L1 holdfast-explore")
nightly(explore 60 "${searches} states=6000000" SHORT 3 "${searches} states=200000")
nightly(diagnoses 15 "tests/sim/fresh-diagnoses 2000" SHORT 2 "tests/sim/fresh-diagnoses 300")
nightly(matrices 4 "HOLDFAST_MATRICES=all raft_test --gtest_filter=Matrices.*" SHORT)
nightly(survival 10 "HOLDFAST_SURVIVAL=all sim_test --gtest_filter=Survival.*"
        SHORT 1 "sim_test --gtest_filter=Survival.*")
nightly(walks 2 "HOLDFAST_WALKS=3000 raft_test --gtest_filter=Random.*"
        SHORT 1 "HOLDFAST_WALKS=200 raft_test --gtest_filter=Random.*")
nightly(limits 3 "HOLDFAST_LIMITS=all cluster_test --gtest_filter=Limits*" SHORT)
nightly(mixed 11 "HOLDFAST_MIXED_S=600 cluster_test --gtest_filter=EtcdMixed.*"
        SHORT 1 "HOLDFAST_MIXED_S=50 cluster_test --gtest_filter=EtcdMixed.*")
nightly(aging 110 "python3 tests/operations/aging_test.py --days 31"
        SHORT 2 "python3 tests/operations/aging_test.py --days 0.5")
nightly(scenarios 4 "tests/runner/isolated python3 tests/operations/scenarios_test.py Shipped" SHORT)
nightly(overload 10 "scripts/overload --known-misses"
        SHORT 2 "scripts/overload --known-misses --duration 20 --times 3")
nightly(lint 10 "scripts/lint" SHORT NEEDS setup:lint)

nightly(robustness 66 "tests/robustness/run" SHORT 1 "tests/robustness/run --short" NEEDS go:tests/robustness)
nightly(h2spec 1 "tests/h2spec/run" SHORT NEEDS go)
nightly(etcd-suite 6 "tests/etcd_suite/run" SHORT NEEDS go:tests/etcd_suite)
nightly(kubernetes 4 "tests/kubernetes/run" SHORT NEEDS go:tests/kubernetes)
nightly(apiserver 2 "tests/kubernetes/apiserver" SHORT NEEDS ${go} setup:kubernetes)
nightly(move 1 "tests/kubernetes/move" SHORT NEEDS ${go} setup:kubernetes)
nightly(patroni 4 "tests/patroni/run" SHORT NEEDS setup:patroni)
nightly(patroni-move 3 "tests/patroni/run --move" SHORT NEEDS ${go} setup:patroni)

nightly(bench 5 "scripts/bench --short --same-client" SHORT NEEDS ${go})
nightly(resilience 25 "scripts/resilience"
        SHORT 2 "scripts/resilience --no-etcd --at leader --only fsync --only loss --only bandwidth" NEEDS ${hosts})
nightly(real-faults 12 "scripts/resilience real --no-etcd" SHORT NEEDS /dev/fuse /dev/loop-control ${hosts})
nightly(worlds 5 "scripts/resilience worlds" SHORT NEEDS ${hosts})
nightly(saturation 4 "scripts/resilience saturation --no-etcd" SHORT NEEDS /dev/fuse ${hosts})
nightly(calm 30 "scripts/resilience calm" SHORT 3 "scripts/resilience calm --seconds 45" NEEDS ${hosts})
nightly(start-errors 25 "tests/runner/isolated python3 tests/operations/start_errors_test.py EachCall"
        SHORT 3 "HOLDFAST_CALLS=150 tests/runner/isolated python3 tests/operations/start_errors_test.py EachCall"
        NEEDS strace)
set(run_errors "tests/runner/isolated python3 tests/operations/run_errors_test.py")
nightly(run-errors 15 "${run_errors}" SHORT 2 "HOLDFAST_CALLS=8 ${run_errors}")
nightly(quotas 2 "tests/runner/isolated --as-root python3 tests/operations/quotas_test.py" SHORT
        NEEDS root /dev/loop-control setup:power)
nightly(power-cuts 3 "tests/power/run" SHORT 1 "tests/power/run --cuts 20"
        NEEDS root /dev/fuse /dev/loop-control setup:power)
# Each commit has a folder in which its runs go on. They take 3 GB, so those before the newest two are removed.
nightly(jepsen 120 "ls -dt build/jepsen-nightly/*/ 2>/dev/null | tail -n +3 | xargs -r rm -rf
        holdfast-jepsen suite nightly --jobs 2 --resume --out build/jepsen-nightly/$(git rev-parse --short HEAD)"
        SHORT 4 "holdfast-jepsen suite ci --secure --jobs 2 --out build/jepsen/secure")
nightly(stores 5 "tests/runner/isolated python3 -B tests/jepsen/own_store_test.py Examples" NEEDS setup:stores)
nightly(power-scorecard 10 "python3 -B tests/jepsen/power_scorecard_test.py" NEEDS go setup:stores)
nightly(scorecard 35 "tests/jepsen/scorecard" NEEDS go strace)

# These need builds of their own, whose time their minutes include.
nightly(asan 30 "scripts/test --no-setup --preset asan --skip tidy,ctl,guard,playground,lab,jepsen,paper,golden")
nightly(tsan 20 "scripts/test --no-setup --preset tsan --gate --only base,net,storage,server,holdfast,cluster")
nightly(fuzz-asan 215 "scripts/build asan && build/asan/bin/holdfast-fuzz --seconds 1800 --seed ${day}")
nightly(sources-alone 35 "tests/tidy/sources-alone")
nightly(same-trace 60 "scripts/same-trace --seeds 1..300")
nightly(mutants 120 "tests/mutants/run")
nightly(run-mutants 60 "tests/mutants/run --jepsen")
nightly(explore-mutants 45 "tests/mutants/run --explore")
nightly(beside-old 12 "tests/released/beside-old")
nightly(planted 15 "tests/released/upgrade --from 1 --planted $(tests/released/programs --planted)")
nightly(packages 40 "rm -rf build/packages && scripts/package" NEEDS dpkg-deb setup:image)
nightly(installs 10 "tests/install/run packages" NEEDS root ${packages} setup:roots)
nightly(containers 5 "tests/install/containers" NEEDS root ${packages} setup:containers)
nightly(chart 6 "tests/kubernetes/chart" NEEDS root ${packages} setup:kubernetes)
nightly(from-source 20 "tests/install/run clone fetch")
nightly(debian-13 40 "tests/install/run debian-13" NEEDS root setup:roots)
nightly(conda 40 "tests/install/run conda" NEEDS root micromamba setup:roots)
nightly(newest 10 "tests/install/newest" NEEDS micromamba)
nightly(arm64 90 "tests/install/arm64" NEEDS linux:6.7 setup:arm64)
