# What `cmake --install` copies, in two components. `programs` is what an operator needs. `library` is the C++
# client, and what find_package(Holdfast) reads.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME programs)
install(TARGETS holdfast holdfastd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
# Whoever has built only what a cluster needs can install that. packaging/generate names what is left out.
install(TARGETS holdfast-jepsen holdfast-sim RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} OPTIONAL)

install(DIRECTORY tests/scenarios examples/jepsen packaging/prometheus packaging/grafana packaging/compose packaging/helm
        DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast USE_SOURCE_PERMISSIONS OPTIONAL)
# For clients in other languages. The example has its own schemas, so that its folder can be copied.
install(FILES schema/client.capnp schema/data.capnp DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast/schema)
install(FILES examples/python/holdfast_client.py examples/python/tour.py schema/client.capnp schema/data.capnp
        DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast/examples/python)
install(FILES README.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES packaging/systemd/holdfast.sysusers DESTINATION lib/sysusers.d RENAME holdfast.conf)

# The programs themselves say what these files hold, and the unit names the prefix, which --prefix may change.
install(CODE "
  set(made \"${PROJECT_BINARY_DIR}/install-generated\")
  get_filename_component(prefix \"\${CMAKE_INSTALL_PREFIX}/\" ABSOLUTE)
  cmake_path(APPEND prefix \"${CMAKE_INSTALL_BINDIR}\" OUTPUT_VARIABLE bin)
  cmake_path(APPEND prefix \"${CMAKE_INSTALL_DOCDIR}\" OUTPUT_VARIABLE doc)
  file(REMOVE_RECURSE \"\${made}\")
  execute_process(COMMAND \"${PROJECT_SOURCE_DIR}/packaging/generate\" \"${CMAKE_RUNTIME_OUTPUT_DIRECTORY}\"
                          \"\${made}\" \"\${bin}\" \"\${doc}\" COMMAND_ERROR_IS_FATAL ANY)")
set(made ${PROJECT_BINARY_DIR}/install-generated)
install(DIRECTORY ${made}/man/ DESTINATION ${CMAKE_INSTALL_MANDIR})
install(DIRECTORY ${made}/share/ DESTINATION ${CMAKE_INSTALL_DATADIR})
install(FILES ${made}/holdfast.service DESTINATION lib/systemd/system)
# After `sudo cmake --install` they would belong to root.
install(CODE "file(REMOVE_RECURSE \"${made}\")")

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME library)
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
