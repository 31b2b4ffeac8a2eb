holdfast_test(kv COMPUTES DEPENDS holdfast_kv holdfast_base)
holdfast_cold(kv_test)
