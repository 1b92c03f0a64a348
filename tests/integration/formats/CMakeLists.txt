# SPDX-License-Identifier: Apache-2.0
add_executable(format_convert format_convert.cpp)
target_link_libraries(format_convert PRIVATE sluice::module_formats sluice::sdk_pure)
sluice_use_pch(format_convert sluice_pch)

# Debian's Python packages are visible only to Debian's interpreter.
sluice_python_test(Formats.interop interop_test.py PYTHON /usr/bin/python3 ARGS $<TARGET_FILE:format_convert>)
set_tests_properties(Formats.interop PROPERTIES LABELS "integration" TIMEOUT 180)

foreach(name IN ITEMS avro avro_property protobuf protobuf_property)
  sluice_python_test(Formats.${name} ${name}_test.py PYTHON /usr/bin/python3 ARGS $<TARGET_FILE:format_convert>)
  set_tests_properties(Formats.${name} PROPERTIES LABELS "integration" TIMEOUT 180)
endforeach()

sluice_python_test(Formats.registry registry_test.py)
set_tests_properties(Formats.registry PROPERTIES LABELS "integration" TIMEOUT 300)

sluice_python_test(Formats.lost_changes lost_changes_test.py)
set_tests_properties(Formats.lost_changes PROPERTIES LABELS "integration" TIMEOUT 300)

sluice_python_test(Formats.debezium debezium_test.py)
set_tests_properties(Formats.debezium PROPERTIES LABELS "integration" TIMEOUT 300)

sluice_python_test(Formats.connect_transforms connect_transforms_test.py)
set_tests_properties(Formats.connect_transforms PROPERTIES LABELS "integration" TIMEOUT 300)
