# What is wrong with a cluster, from the answers of its members. Pure.
holdfast_library(verdict DEPENDS holdfast_base holdfast_health)
