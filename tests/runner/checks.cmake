# The tests that are no GoogleTest programs. Each counts as one, and passes by its exit code. They need the release
# build, and find its programs in PATH. suites.cmake has declare().

# The Jepsen runs of the gate: kills, partitions, a hung disk and a power loss, each with another workload.
foreach(cell watch-kill+lag-3 txn-halves+slow-disk-3 register-hang-disk-3 append-power-loss-all-3)
  declare(runs.${cell} gate COST 90 RUN holdfast-jepsen suite ci --only ${cell} --time-scale 2 --out build/jepsen/${cell})
endforeach()
declare(runs.ci all ALONE RUN holdfast-jepsen suite ci --jobs 2 --out build/jepsen/ci)
declare(runs.Example ci COST 60 RUN python3 tests/jepsen/runs_test.py Example)
foreach(part Lock Commands Files External)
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
declare(operations.copies gate COST 60 RUN python3 tests/operations/copies_test.py Copies)
declare(operations.claims gate COST 60 RUN python3 tests/operations/copies_test.py Claims)
declare(operations.drill all ALONE RUN python3 tests/operations/copies_test.py Drill)
declare(operations.aging gate COST 60 RUN python3 tests/operations/aging_test.py --days 0.05)
declare(operations.one-member ci COST 60 RUN python3 tests/operations/one_member_test.py)
declare(operations.directory ci RUN python3 tests/operations/directory_test.py)
declare(operations.history ci COST 60 RUN python3 tests/operations/history_test.py Briefly)
declare(operations.history-compacts all ALONE RUN python3 tests/operations/history_test.py Compacts)
declare(operations.history-keeps all ALONE RUN python3 tests/operations/history_test.py Keeps)
declare(operations.outlast ci COST 90 RUN python3 tests/operations/outlast_test.py Outage Login)
declare(operations.silence all COST 100 RUN python3 tests/operations/outlast_test.py Silence)
declare(operations.gauges ci RUN python3 tests/operations/gauges_test.py)
declare(operations.everyday ci RUN python3 tests/operations/everyday_test.py)
declare(operations.failures ci RUN python3 tests/operations/failures_test.py)
declare(commands.usage ci RUN python3 tests/operations/contract_test.py Usage Keyboard)
declare(commands.outages all ALONE RUN python3 tests/operations/contract_test.py Outages Output)
declare(commands.kept ci RUN python3 tests/operations/development_test.py Kept)
declare(commands.scenarios all ALONE RUN python3 tests/operations/scenarios_test.py Expectations)
declare(commands.typed all ALONE RUN python3 tests/operations/development_test.py Typed)
declare(operations.safe-retry ci RUN python3 tests/operations/safe_retry_test.py)
declare(operations.export ci COST 60 RUN python3 tests/operations/export_test.py)
declare(operations.certificates all ALONE RUN python3 tests/certificates/certificates_test.py)
declare(operations.heartbeats all ALONE RUN python3 tests/operations/heartbeats_test.py)
declare(operations.causes all ALONE RUN python3 tests/operations/causes_test.py)
declare(operations.monitoring all ALONE RUN python3 tests/operations/monitoring_test.py)

# It configures the build again, so nothing else may use that meanwhile.
declare(installed ci ALONE RUN scripts/check-package)
declare(docs.reference ci RUN scripts/reference --check)
declare(docs.readme all ALONE RUN tests/runner/may-be-late docs.readme scripts/check-readme)

declare(style.format ci COMPUTES RUN
        bash -o pipefail -c "git ls-files -z '*.h' '*.cc' | xargs -0 clang-format --dry-run -Werror")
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
declare(scripts.sanitizers all COMPUTES RUN python3 tests/scripts/ci_test.py Sanitizers)
declare(scripts.lint ci COMPUTES RUN python3 tests/scripts/ci_test.py Lint)
declare(scripts.page all RUN python3 tests/scripts/ci_test.py Page)
