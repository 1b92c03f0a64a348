# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto libzstd pugixml)
foreach(name sink source)
  add_executable(s3_${name}_test ${name}_test.cpp)
  target_link_libraries(s3_${name}_test PRIVATE s3_${name}_objects sluice::sdk_testing GTest::gmock GTest::gtest_main)
  sluice_use_pch(s3_${name}_test sluice_test_pch)
  add_test(NAME S3.${name}_offline COMMAND s3_${name}_test --gtest_filter=*Offline*)
  set_tests_properties(S3.${name}_offline PROPERTIES LABELS "integration;offline")
endforeach()
target_sources(s3_source_test PRIVATE discovery_test.cpp)

sluice_test(aws_test SOURCES aws_test.cpp LABELS integration DEPS sluice_aws sluice::sdk_testing)

# One CTest test, so that all cases share one server. Only Debian's interpreter is sure to find python3-boto3.
sluice_python_test(S3.server s3_test.py PYTHON /usr/bin/python3)
