holdfast_test(health COMPUTES DEPENDS holdfast_health holdfast_base)
holdfast_cold(health_test)
