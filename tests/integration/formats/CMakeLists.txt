# SPDX-License-Identifier: Apache-2.0
add_executable(format_convert format_convert.cpp)
target_link_libraries(format_convert PRIVATE sluice::module_formats sluice::sdk_pure)
sluice_use_pch(format_convert sluice_pch)

# Debian's Python packages are visible only to Debian's interpreter.
sluice_python_test(Formats.interop interop_test.py PYTHON /usr/bin/python3 ARGS $<TARGET_FILE:format_convert>)

foreach(name IN ITEMS avro avro_property protobuf protobuf_property)
  sluice_python_test(Formats.${name} ${name}_test.py PYTHON /usr/bin/python3 ARGS $<TARGET_FILE:format_convert>)
endforeach()

sluice_python_test(Formats.registry registry_test.py)

sluice_python_test(Formats.lost_changes lost_changes_test.py)

sluice_python_test(Formats.debezium debezium_test.py)

sluice_python_test(Formats.connect_transforms connect_transforms_test.py)
