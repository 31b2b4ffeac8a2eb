# For `scripts/resilience real`.
add_executable(judge_diagnoses judge_diagnoses.cc)
target_link_libraries(judge_diagnoses PRIVATE holdfast_jepsen_check)
