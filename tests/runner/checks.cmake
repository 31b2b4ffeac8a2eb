# The tests that are no GoogleTest programs. Each counts as one, and passes by its exit code. They need the release
# build, and find its programs in PATH. suites.cmake has declare() and nightly().

# The Jepsen runs of the gate: kills, partitions, a hung disk and a power loss, each with another workload.
foreach(cell watch-kill+lag-3 txn-halves+slow-disk-3 register-hang-disk-3 append-power-loss-all-3)
  declare(runs.${cell} gate COST 90 RUN holdfast-jepsen suite ci --only ${cell} --time-scale 2 --out build/jepsen/${cell})
endforeach()
declare(runs.ci all ALONE RUN holdfast-jepsen suite ci --jobs 2 --out build/jepsen/ci)
declare(runs.Example ci COST 60 RUN python3 tests/jepsen/runs_test.py Example)
foreach(part Lock Commands Files External Launcher)
  declare(runs.${part} all ALONE RUN python3 tests/jepsen/runs_test.py ${part})
endforeach()

# sim_test has the seeds below these, all of them only with --all.
declare(diagnoses ci COMPUTES COST 100 RUN holdfast-sim --diagnoses --seeds 201..400)

declare(released.upgrade gate COST 90 RUN tests/released/upgrade)
declare(released.upgrade-from-1 ci COST 90 RUN tests/released/upgrade --from 1)
declare(released.archives ci COST 90 RUN tests/released/check)
declare(released.format-1 ci COST 90 RUN tests/released/format-1/check)
declare(released.surface ci COST 90 RUN tests/released/surface --check)

foreach(part OldStates Outages Streams Settings)
  declare(operations.${part} ci COST 60 RUN python3 tests/operations/answers_test.py ${part})
endforeach()
declare(operations.adopters ci COST 20 RUN python3 tests/operations/adopters_test.py Adopters)
declare(operations.copies gate COST 60 RUN python3 tests/operations/copies_test.py Copies)
declare(operations.claims gate COST 60 RUN python3 tests/operations/copies_test.py Claims)
declare(operations.fencing ci COST 60 RUN python3 tests/operations/recovery_test.py)
declare(operations.outsiders ci COST 60 RUN python3 tests/operations/outsiders_test.py Outsiders)
declare(operations.replace ci COST 60 RUN python3 tests/operations/repairs_test.py Replace)
declare(operations.repairs all ALONE RUN python3 tests/operations/repairs_test.py)
declare(operations.undo ci RUN python3 tests/operations/undo_test.py)
declare(operations.drill all ALONE RUN python3 tests/operations/copies_test.py Drill)
declare(operations.aging gate COST 60 RUN python3 tests/operations/aging_test.py --days 0.05)
declare(operations.one-member ci COST 60 RUN python3 tests/operations/one_member_test.py)
declare(operations.directory ci RUN python3 tests/operations/directory_test.py)
declare(operations.history ci COST 60 RUN python3 tests/operations/history_test.py Briefly)
declare(operations.history-compacts all ALONE RUN python3 tests/operations/history_test.py Compacts)
declare(operations.history-advice all ALONE RUN python3 tests/operations/history_test.py Advice)
declare(operations.history-keeps all ALONE RUN python3 tests/operations/history_test.py Keeps)
declare(operations.outlast ci COST 90 RUN python3 tests/operations/outlast_test.py Outage Login)
declare(library.table ci COST 60 RUN python3 tests/operations/library_test.py Table)
declare(library.services all ALONE RUN python3 tests/operations/library_test.py Services)
declare(commands.scripts ci RUN python3 tests/operations/scripts_test.py)
declare(commands.jobs ci RUN python3 tests/operations/jobs_test.py)
declare(operations.silence all COST 100 RUN python3 tests/operations/outlast_test.py Silence)
declare(operations.gauges ci RUN python3 tests/operations/gauges_test.py)
declare(operations.everyday ci RUN python3 tests/operations/everyday_test.py)
declare(operations.failures ci RUN python3 tests/operations/failures_test.py)
declare(commands.usage ci RUN python3 tests/operations/contract_test.py Usage Keyboard)
declare(commands.outages all ALONE RUN python3 tests/operations/contract_test.py Outages Output)
declare(commands.kept ci RUN python3 tests/operations/development_test.py Kept)
declare(commands.scenarios all ALONE RUN python3 tests/operations/scenarios_test.py Expectations)
declare(commands.controls all ALONE RUN python3 tests/operations/scenarios_test.py Controls)
declare(commands.client-faults ci RUN python3 tests/operations/faults_test.py Clients)
declare(commands.faults all ALONE RUN python3 tests/operations/faults_test.py Table)
declare(commands.minority all ALONE RUN python3 tests/operations/faults_test.py Minority)
declare(commands.cascade all ALONE RUN python3 tests/operations/faults_test.py Cascade)
declare(commands.typed all ALONE RUN python3 tests/operations/development_test.py Typed)
declare(operations.safe-retry ci RUN python3 tests/operations/safe_retry_test.py)
declare(operations.export ci COST 60 RUN python3 tests/operations/export_test.py)
declare(operations.certificates all ALONE RUN python3 tests/certificates/certificates_test.py)
declare(operations.heartbeats all ALONE RUN python3 tests/operations/heartbeats_test.py)
declare(operations.causes all ALONE RUN python3 tests/operations/causes_test.py)
declare(operations.monitoring all ALONE RUN python3 tests/operations/monitoring_test.py)

# It configures the build again, so nothing else may use that meanwhile.
declare(installed ci ALONE RUN scripts/check-package)
declare(python.example ci COST 90 RUN build/tools/pycapnp/bin/python tests/install/python_test.py)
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

declare(page.build all ALONE RUN scripts/page)
declare(page.trace all COMPUTES RUN scripts/page --check 1..3)
declare(page.live all ALONE RUN tests/runner/may-be-late page.live scripts/page --live)
set_tests_properties(page.trace page.live PROPERTIES DEPENDS page.build)
# With empty caches these compile much.
set_tests_properties(style.lint mutants page.build PROPERTIES TIMEOUT 3600)

declare(scripts.waits gate RUN python3 tests/bench/wake_chain_test.py)
declare(scripts.resilience gate RUN python3 tests/resilience/resilience_test.py)
declare(scripts.setup gate RUN python3 tests/scripts/setup_test.py)
declare(scripts.runner gate RUN python3 tests/scripts/ci_test.py Runner)
declare(scripts.nightly ci RUN python3 tests/scripts/nightly_test.py)
declare(scripts.sanitizers all COMPUTES RUN python3 tests/scripts/ci_test.py Sanitizers)
declare(scripts.build ci RUN python3 tests/scripts/ci_test.py Build)
declare(scripts.lint ci COMPUTES RUN python3 tests/scripts/ci_test.py Lint)
declare(scripts.page all RUN python3 tests/scripts/ci_test.py Page)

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
nightly(power-cuts 3 "tests/power/run" SHORT 1 "tests/power/run --cuts 20"
        NEEDS root /dev/fuse /dev/loop-control setup:power)
# Each commit has a folder in which its runs go on. They take 3 GB, so those before the newest two are removed.
nightly(jepsen 120 "ls -dt build/jepsen-nightly/*/ 2>/dev/null | tail -n +3 | xargs -r rm -rf
        holdfast-jepsen suite nightly --jobs 2 --resume --out build/jepsen-nightly/$(git rev-parse --short HEAD)"
        SHORT 4 "holdfast-jepsen suite ci --secure --jobs 2 --out build/jepsen/secure")
nightly(scorecard 35 "tests/jepsen/scorecard" NEEDS go strace)

# These need builds of their own, whose time their minutes include.
nightly(asan 30 "scripts/test --no-setup --preset asan --skip tidy,ctl,guard,playground,lab,jepsen,paper,golden")
nightly(tsan 20 "scripts/test --no-setup --preset tsan --gate --only base,net,storage,server,holdfast,cluster")
nightly(fuzz-asan 215 "scripts/build asan && build/asan/bin/holdfast-fuzz --seconds 1800 --seed ${day}")
nightly(sources-alone 20 "tests/tidy/sources-alone")
nightly(same-trace 60 "scripts/same-trace --seeds 1..300")
nightly(mutants 120 "tests/mutants/run")
nightly(run-mutants 60 "tests/mutants/run --jepsen")
nightly(explore-mutants 45 "tests/mutants/run --explore")
nightly(beside-old 60 "tests/released/beside-old")
nightly(packages 40 "rm -rf build/packages && scripts/package" NEEDS dpkg-deb setup:image)
nightly(installs 10 "tests/install/run packages" NEEDS root ${packages} setup:roots)
nightly(containers 5 "tests/install/containers" NEEDS root ${packages} setup:containers)
nightly(chart 6 "tests/kubernetes/chart" NEEDS root ${packages} setup:kubernetes)
nightly(from-source 20 "tests/install/run clone fetch")
nightly(debian-13 40 "tests/install/run debian-13" NEEDS root setup:roots)
nightly(conda 40 "tests/install/run conda" NEEDS root micromamba setup:roots)
nightly(arm64 90 "tests/install/arm64" NEEDS linux:6.7 setup:arm64)
nightly(page-trace 15 "scripts/page --check 1..50" NEEDS setup:page)
nightly(page 10 "scripts/page --test" NEEDS setup:page)
nightly(page-memory 10 "scripts/page --memory" NEEDS setup:page)
