holdfast_test(health LIMIT_S 300 DEPENDS holdfast_health holdfast_base)
