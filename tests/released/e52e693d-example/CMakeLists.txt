# Builds the examples against an installed Holdfast:
#
#   cmake -B build -DCMAKE_PREFIX_PATH=WHERE-HOLDFAST-IS-INSTALLED && cmake --build build
cmake_minimum_required(VERSION 3.16)
project(holdfast-example LANGUAGES CXX)

find_package(Holdfast REQUIRED)

add_executable(example main.cc)
target_link_libraries(example PRIVATE Holdfast::client)

add_executable(service service/main.cc)
target_link_libraries(service PRIVATE Holdfast::client)
