# Clusters of real processes, and everything that can be done to them.
holdfast_library(lab DEPENDS holdfast_client holdfast_health)
target_compile_definitions(holdfast_lab PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
holdfast_cold(holdfast_lab)
