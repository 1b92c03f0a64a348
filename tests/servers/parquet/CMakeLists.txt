# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto libzstd pugixml libpq)
foreach(name write read delivery table upsert data_set native_types copy blocks export)
  sluice_python_test(Parquet.${name} ${name}_test.py PYTHON ${CMAKE_CURRENT_SOURCE_DIR}/python.sh)
endforeach()

# These need neither Arrow nor a server.
sluice_python_test(Parquet.without_library without_library_test.py)
sluice_test(parquet_values_test SOURCES values_test.cpp block_reader_test.cpp LABELS unit DEPS sluice_columnar)
