# Clusters of real processes, and everything that can be done to them.
holdfast_library(lab DEPENDS holdfast_client)
target_compile_definitions(holdfast_lab PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
