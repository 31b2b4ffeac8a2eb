# What `cmake --install` copies: both programs, the C++ client, and what find_package(Holdfast) reads.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

install(TARGETS holdfast holdfastd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(TARGETS holdfast_package EXPORT Holdfast ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES ${PROJECT_SOURCE_DIR}/holdfast/client.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/holdfast)

set(folder ${CMAKE_INSTALL_LIBDIR}/cmake/Holdfast)
install(EXPORT Holdfast NAMESPACE Holdfast:: FILE HoldfastLibrary.cmake DESTINATION ${folder})
configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/HoldfastConfig.cmake.in
                              ${PROJECT_BINARY_DIR}/HoldfastConfig.cmake INSTALL_DESTINATION ${folder})
# A program that was written against one release works with every later one.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/HoldfastConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_BINARY_DIR}/HoldfastConfig.cmake ${PROJECT_BINARY_DIR}/HoldfastConfigVersion.cmake
        DESTINATION ${folder})
