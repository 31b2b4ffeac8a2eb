# Checks the source tree itself: style, sizes, and which folder may include which.
holdfast_library(tidy EXCLUDE "_test\\.cc$")
holdfast_test(tidy COMPUTES DEPENDS holdfast_tidy test_paths)
