# The tests with real holdfastd processes are in tests/cluster.
holdfast_test(lab DEPENDS holdfast_lab test_paths)
