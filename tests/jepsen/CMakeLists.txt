# Tests the checkers of holdfast-jepsen with small and with random histories.
holdfast_library(jepsen_tests DEPENDS holdfast_jepsen_check GTest::gtest EXCLUDE "_test\\.cc$")
holdfast_test(jepsen DEPENDS holdfast_jepsen_tests holdfast_jepsen)
holdfast_cold(holdfast_jepsen_tests jepsen_test)
